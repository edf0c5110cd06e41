#include "daemon/cli/lockstep_setup/apply_command.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <utility>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/daemon_client/client.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/json_output.hpp"
#include "daemon/cli/lockstep_setup/service_wait.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/versions/collection.hpp"
#include "daemon/cli/versions/installation.hpp"
#include "daemon/cli/versions/version_store.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/local_time.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

namespace {

using nlohmann::json;

// It exceeds the limit of the helper on each node, whose failure says more than a time-out.
constexpr std::chrono::seconds apply_limit{660};

result<json> ask_for_json(verb what, const std::string& argument = {}) {
    request made;
    made.what = what;
    made.argument = argument;
    const auto said = ask(made, what == verb::versions ? std::chrono::seconds(30) : apply_limit);
    if (!said) {
        return tl::unexpected(said.error());
    }
    if (said->code != 0) {
        return fail(said->code == 2
                        ? "the lockstepd of this node is older than 0.3.0: restart or upgrade it"
                        : said->text);
    }
    return json::parse(said->text, nullptr, false);
}

struct applied_state {
    json daemon;
    std::vector<apply::version> history; // the newest first

    result<apply::file_set> files_of(std::uint64_t number) const {
        const auto found = std::ranges::find(history, number, &apply::version::number);
        if (found == history.end()) {
            return fail(fmt::format("this node has no version {}", number), {},
                        "lockstep versions lists those that it has");
        }
        return found->files;
    }
};

result<applied_state> ask_for_state() {
    return ask_for_json(verb::versions).map([](json said) {
        auto history = apply::version_store(said.at("state-directory").get<std::string>())
                           .history(said.at("id").get<std::uint64_t>());
        return applied_state{std::move(said), std::move(history)};
    });
}

apply::version next_version(const applied_state& state, apply::file_set files) {
    for (auto& [path, file] : files) {
        file.mode = apply::safe_mode(file); // a node of 0.3.0 installs the mode as it is
    }
    std::random_device random;
    return {state.daemon.at("number").get<std::uint64_t>() + 1,
            (std::uint64_t{random()} << 32U | random()) | 1U,
            state.daemon.at("id").get<std::uint64_t>(),
            static_cast<std::uint64_t>(std::time(nullptr)),
            state.daemon.at("node").get<std::string>(),
            std::move(files)};
}

// What several nodes say alike is printed once.
class findings {
public:
    findings(json all, bool may_shrink) : all_(std::move(all)) {
        // One node may take for new an address that the service already has on another.
        std::set<std::string> known;
        for (const json& said : all_.at("nodes")) {
            known.merge(said.value("known-addresses", std::set<std::string>()));
        }
        for (json& said : all_.at("nodes")) {
            for (const auto& [address, text] :
                 said.value("answered-addresses", std::map<std::string, std::string>())) {
                if (!known.contains(address)) {
                    said["errors"].push_back(text);
                }
            }
            if (may_shrink && said.value("refuses-only-shrinks", false)) {
                for (const std::string text : std::exchange(said["refusals"], json())) {
                    said["warnings"].push_back(text.substr(0, text.find('\n')));
                }
            }
        }
    }

    void print() const {
        for (const auto& [text, nodes] : grouped("difference")) {
            fmt::print("On {}:\n{}\n", fmt::join(nodes, ", "), text);
        }
        for (const auto& [kind, word] : {std::pair{"warnings", "warning "},
                                         {"actions", ""},
                                         {"errors", "error "},
                                         {"refusals", "error "}}) {
            for (const auto& [text, nodes] : grouped(kind)) {
                fmt::print("{}{} {}: {}\n", word, *word == 0 ? "On" : "on", fmt::join(nodes, ", "),
                           text);
            }
        }
        for (const std::string each : all_.at("moves")) {
            fmt::print("{}\n", printable_line(each));
        }
        for (const std::string each : all_.at("offline")) {
            fmt::print("{} is offline, and was not checked. It gets the files when it returns.\n",
                       each);
        }
    }

    json for_programs() const {
        json made = {{"moves", all_.at("moves")}, {"offline", all_.at("offline")}};
        for (const char* const kind : {"difference", "actions", "warnings", "errors", "refusals"}) {
            json& list = made[kind] = json::array();
            for (const auto& [text, nodes] : grouped(kind)) {
                list.push_back({{"nodes", nodes}, {"text", text}});
            }
        }
        return made;
    }

    bool has(const char* kind) const { return !grouped(kind).empty(); }

private:
    std::vector<std::pair<std::string, std::vector<std::string>>> grouped(const char* kind) const {
        std::vector<std::pair<std::string, std::vector<std::string>>> all;
        for (const auto& [node, said] : all_.at("nodes").items()) {
            for (std::string text : said.value(kind, json())) {
                while (text.ends_with('\n') && std::string_view(kind) != "difference") {
                    text.pop_back();
                }
                if (text.empty()) {
                    continue;
                }
                const auto same = std::ranges::find(all, text, &decltype(all)::value_type::first);
                (same != all.end() ? *same : all.emplace_back(text, std::vector<std::string>{}))
                    .second.push_back(node);
            }
        }
        return all;
    }

    json all_;
};

result<> report_results(std::uint64_t number, const json& results) {
    std::vector<std::string> done;
    std::string problems;
    for (const auto& [node, problem] : results.items()) {
        if (problem.get<std::string>().empty()) {
            done.push_back(node);
        } else {
            problems += fmt::format("\non {}: {}", node, problem.get<std::string>());
        }
    }
    fmt::print("Version {} is applied{}{}.\n", number, done.empty() ? "" : " on ",
               fmt::join(done, ", "));
    return problems.empty() ? result<>{} : fail("some nodes could not complete it:" + problems);
}

result<> apply_and_verify(const applied_state& state, const apply::version& version,
                          const std::string& path) {
    const auto services = apply::policies_in(version.files, state.daemon.at("settings"))
                              .and_then(service_wait::begin);
    const auto results =
        services.and_then([&](const auto&) { return ask_for_json(verb::apply_version, path); });
    if (!results) {
        return tl::unexpected(results.error());
    }
    return report_results(version.number, *results)
        .and_then([&] { return services->await(); })
        .map_error([&version](error why) {
            why.remedy = version.number == 1
                             ? "correct the files, and apply them again"
                             : fmt::format("lockstep apply {} goes back to the version before",
                                           version.number - 1);
            return why;
        });
}

// The daemon reads the version from this process, so that no copy of the secrets is left behind.
result<> check_and_apply(const apply_options& how, const applied_state& state,
                         const apply::version& version) {
    const std::string bytes = apply::encode(version);
    const owned_fd file(::memfd_create("version", MFD_CLOEXEC));
    const std::string path = fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
    const auto checked =
        apply::decode_version(bytes)
            .and_then([&](const auto&) { return write_whole(file.get(), path, bytes); })
            .and_then([&] { return ask_for_json(verb::check_version, path); });
    if (!checked) {
        return tl::unexpected(checked.error());
    }
    const findings found(*checked, how.may_shrink);
    const bool is_refused = found.has("refusals") || (found.has("errors") && !how.is_forced);
    const bool is_applied = !state.history.empty() &&
                            state.history.front().files == version.files &&
                            !found.has("difference") && !found.has("actions");
    if (how.report != nullptr) {
        *how.report = found.for_programs();
        how.report->update(
            {{"version", version.number}, {"refused", is_refused}, {"changes", !is_applied}});
    } else {
        found.print();
    }
    if (is_refused) {
        return fail("nothing was applied, because of the errors above", {}, "correct them");
    }
    if (is_applied && how.report == nullptr) {
        fmt::print("The nodes have these files already, as version {}.\n", version.number - 1);
        return {};
    }
    if (how.is_dry_run) {
        return {};
    }
    return (how.is_confirmed
                ? result<>{}
                : setup::confirm(fmt::format("Apply this as version {}?", version.number),
                                 "nothing was applied"))
        .and_then([&] { return apply_and_verify(state, version, path); });
}

void list_versions(const applied_state& state) {
    const std::vector<apply::version>& history = state.history;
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

// The daemons of other nodes may have another version.
result<> with_state(const auto& use) {
    try {
        return ask_for_state().and_then(use);
    } catch (const json::exception& wrong) {
        return fail(wrong.what(), "answer of lockstepd",
                    "check that lockstep and lockstepd have the same version");
    }
}

} // namespace

result<> apply_files(const apply_options& how) {
    return with_state([&how](const applied_state& state) -> result<> {
        if (const std::string refusal = state.daemon.at("refusal"); !refusal.empty()) {
            return fail(refusal);
        }
        return (how.version != 0
                    ? state.files_of(how.version)
                    : apply::collect({state.daemon.at("drbd-conf"), state.daemon.at("settings")}))
            .and_then([&](apply::file_set files) {
                for (const auto& [path, content] : how.contents) {
                    files.try_emplace(path, apply::stored_file{0644, {}}).first->second.content =
                        content;
                }
                return check_and_apply(how, state, next_version(state, std::move(files)));
            });
    });
}

result<> show_versions(const std::vector<std::uint64_t>& numbers, bool as_json) {
    return with_state([&](const applied_state& state) -> result<> {
        if (numbers.empty() && as_json) {
            print_json(versions_for_programs(state.history));
            return {};
        }
        if (numbers.empty()) {
            list_versions(state);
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
