#include "daemon/cli/lockstep_setup/apply_command.hpp"

#include <unistd.h>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/editing/settings_merge.hpp"
#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/findings.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/cli/versions/collection.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/local_time.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

using nlohmann::json;

// Before the first version, only a node without the edit has the earlier files.
change::action way_back(const daemon_places& places, const apply::version& version) {
    if (places.id != 0) {
        return in_driver(fmt::format("Apply version {} again", places.number),
                         restore_version{version.id});
    }
    for (const auto& [node, reply] : cluster_link()
                                         .call(read_files::name, read_files{}, {})
                                         .value_or(std::map<std::string, node_reply>{})) {
        apply::file_set files;
        for (const auto& [path, content] :
             value_in<read_files::answer>(reply.answer).value_or(read_files::answer{})) {
            files[path].content = content.bytes;
        }
        edit_files inverse = edit_files::between(version.files, files);
        inverse.is_inverse = true;
        change::action made = in_driver("Apply the earlier files of " + node, inverse);
        const auto cluster = setup::present_status().value_or(status::cluster_status{});
        const bool has_replicas =
            std::ranges::any_of(cluster.resources, [&name = node](const auto& each) {
                return std::ranges::count(each.replicas, name,
                                          &status::cluster_status::replica::node) != 0;
            });
        if (has_replicas && !files.empty() && !inverse.edits.empty() &&
            made.arguments.size() < change::journal_bytes_max / 2) {
            return made;
        }
    }
    return {};
}

result<std::vector<change::step>> steps_of_version(const daemon_places& places,
                                                   const apply::version& version) {
    return setup::present_status().and_then([&](const status::cluster_status& cluster) {
        return apply::policies_in(version.files, places.settings).map([&](const policies& wanted) {
            const await_services running = await_services::of(cluster, wanted);
            return std::vector<change::step>{
                {{}, running.inverse()},
                {in_driver(fmt::format("Apply version {}", version.number),
                           install_version{version.id}),
                 way_back(places, version)},
                {running.forward()}};
        });
    });
}

// The earlier version has replaced the administrator's edit, which is now to be corrected.
std::string way_on(const apply_options& how, const daemon_places& places,
                   const apply::file_set& files) {
    if (how.change.keeps_failure) {
        return places.id == 0 ? "correct the files, and apply them again"
                              : fmt::format("lockstep apply {} goes back to the version before",
                                            places.number);
    }
    const std::string directory = places.state_directory + "/rejected";
    const auto replaced = apply::differing_paths(files, places.local_files().value_or(files));
    result<> saved = remove_entry(directory);
    for (const std::string& each : replaced) {
        if (saved && files.contains(each)) {
            saved = write_node_file({directory + each, {files.at(each).content}});
        }
    }
    return how.version != 0 || replaced.empty() || !saved
               ? ""
               : fmt::format("your files are in {}; --keep leaves a failed version in place",
                             directory);
}

// The merge happens in memory, so that a refused one leaves the file as it was.
result<apply::file_set> files_with_merge(const apply_options& how, const daemon_places& places) {
    const bool is_input = how.merged_file == "-";
    const std::string source = is_input ? "standard input" : how.merged_file;
    const auto wanted =
        is_input ? read_text(STDIN_FILENO, source)
                 : read_file_unchanged(source).and_then(
                       [&source](const std::string& bytes) { return plain_text(bytes, source); });
    if (!wanted) {
        return tl::unexpected(wanted.error());
    }
    return settings::parse_document(*wanted, source)
        .and_then([&](const auto&) { return settings::read_source(places.settings); })
        .and_then([&](const std::string& present) {
            return editing::with_merged(present, *wanted, how.left_out)
                .map_error([&places](error why) {
                    why.where = places.settings + (why.where.empty() ? "" : ", " + why.where);
                    return why;
                })
                .and_then([&](const std::string& text) {
                    return text == present ? places.local_files()
                                           : apply::collect_with_settings(
                                                 {places.drbd_conf, places.settings}, text);
                });
        })
        .map_error([&wanted](const error& why) { return settings::without_secrets(why, *wanted); });
}

void list_versions(const std::vector<apply::version>& history) {
    for (std::size_t at = history.size(); at-- > 0;) {
        const apply::version& each = history[at];
        const std::string changed =
            at + 1 == history.size()
                ? fmt::format("{} files", each.files.size())
                : fmt::format(
                      "{}",
                      fmt::join(apply::differing_paths(history[at + 1].files, each.files), " "));
        fmt::print("{:>3} {:%Y-%m-%d %H:%M:%S} from {}: {}\n", each.number,
                   local_time(static_cast<std::time_t>(each.time)), printable_line(each.node),
                   changed.empty() ? "no change" : printable_line(changed));
    }
    fmt::print("{}",
               history.empty() ? "This node has no version: lockstep apply creates one.\n" : "");
}

json versions_for_programs(const std::vector<apply::version>& history) {
    json all = json::array();
    for (std::size_t at = history.size(); at-- > 0;) {
        const apply::version& each = history[at];
        const apply::file_set before =
            at + 1 < history.size() ? history[at + 1].files : apply::file_set{};
        all.push_back({{"version", each.number},
                       {"time", each.time},
                       {"node", each.node},
                       {"changed", apply::differing_paths(before, each.files)}});
    }
    return all;
}

} // namespace

result<std::vector<change::step>> plan_version(const apply_options& how, apply::file_set files,
                                               driver& with, nlohmann::json& report) try {
    const auto places = ask_for_open_places();
    if (!places) {
        return tl::unexpected(places.error());
    }
    const apply::version& version =
        with.proposed_version.emplace(places->next_version(std::move(files)));
    const auto checked = check_version(version);
    if (!checked) {
        return tl::unexpected(checked.error());
    }
    const findings found(*checked, how.may_shrink);
    const bool is_refused = found.has("refusals") || (found.has("errors") && !how.is_forced);
    const bool is_applied = places->files_of(places->number) == version.files &&
                            !found.has("difference") && !found.has("actions");
    if (how.change.is_dry_run && how.change.as_json) {
        report = found.for_programs();
        report.update(
            {{"version", version.number}, {"refused", is_refused}, {"changes", !is_applied}});
    } else {
        found.print();
    }
    if (is_refused) {
        return fail("nothing was applied, because of the errors above", {}, "correct them");
    }
    return is_applied ? std::vector<change::step>{} : steps_of_version(*places, version);
} catch (const json::exception& wrong) { // the daemons of other nodes may have another version
    return fail(wrong.what(), "answer of lockstepd",
                "check that lockstep and lockstepd have the same version");
}

// The files are read first, because an earlier run that is put back replaces them.
result<> apply_files(const apply_options& how, nlohmann::json& report) {
    auto places = ask_for_open_places();
    const auto files = places.and_then([&how](const daemon_places& it) {
        return how.version != 0          ? it.files_of(how.version)
               : how.merged_file.empty() ? it.local_files()
                                         : files_with_merge(how, it);
    });
    if (!files) {
        return tl::unexpected(files.error());
    }
    change_session session(*places, "apply", how.change, report);
    const auto steps = session.open()
                           .and_then([&] { return places = ask_for_open_places(); })
                           .and_then([&](const auto&) {
                               return plan_version(how, *files, session.own_driver(), report);
                           });
    if (steps && steps->empty() && !(how.change.is_dry_run && how.change.as_json)) {
        fmt::print("The nodes have these files already, as version {}.\n", places->number);
    }
    if (!steps || steps->empty() || how.change.is_dry_run) {
        return steps.map([](const auto&) {});
    }
    return (how.change.is_confirmed
                ? result<>{}
                : setup::confirm(fmt::format("Apply this as version {}?", places->number + 1),
                                 "nothing was applied"))
        .and_then([&] {
            return session.carry_out(*steps).map_error([&](error why) {
                why.remedy = why.remedy.empty() ? way_on(how, *places, *files) : why.remedy;
                return why;
            });
        });
}

result<> show_versions(const std::vector<std::uint64_t>& numbers, bool as_json) {
    return ask_for_places().and_then([&](const daemon_places& state) -> result<> {
        if (numbers.empty() && as_json) {
            print_json(versions_for_programs(state.history()));
            return {};
        }
        if (numbers.empty()) {
            list_versions(state.history());
            return {};
        }
        const auto before = numbers.size() == 2 ? state.files_of(numbers[0])
                            : numbers[0] == 1   ? apply::file_set{}
                                                : state.files_of(numbers[0] - 1);
        return state.files_of(numbers.back()).and_then([&](const apply::file_set& after) {
            return before.map([&](const apply::file_set& files) {
                if (as_json) {
                    print_json({{"changed", apply::differing_paths(files, after)},
                                {"difference", difference_text(files, after)}});
                } else {
                    fmt::print("{}", difference_text(files, after));
                }
            });
        });
    });
}

} // namespace lockstep::daemon
