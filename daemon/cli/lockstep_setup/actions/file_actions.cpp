#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"

#include <algorithm>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/findings.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/versions/collection.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::daemon {

namespace {

std::uint64_t checksum_in(const apply::file_set& files, const std::string& path) {
    const auto found = files.find(path);
    return found == files.end() ? 0
                                : (found->second.content.size() + 1) << 32U |
                                      crc32c(std::as_bytes(std::span(found->second.content)));
}

std::string content_in(const apply::file_set& files, const std::string& path) {
    return files.contains(path) ? files.at(path).content : "";
}

// The driver repeats the action while the daemon is behind, or has no majority.
result<daemon_places> places_for_action() {
    return ask_for_open_places().map_error([](error why) {
        why.code = change::code_lost;
        return why;
    });
}

// An earlier driver has submitted the version, and a node may still be installing it.
result<> await_installation(const driver& with) {
    return with.link().call(run_commands::name, run_commands{}, {}).map([](const auto&) {});
}

// A node's problem fails the change, but must not keep it from being put back.
result<> submit(driver& with, const apply::version& version, bool is_inverse) {
    const auto results = submit_version(version);
    if (!results) {
        return tl::unexpected(results.error());
    }
    std::vector<std::string> done;
    std::string problems;
    for (const auto& [node, problem] : *results) {
        if (problem.empty()) {
            done.push_back(node);
        } else {
            problems += fmt::format("\non {}: {}", node, problem);
        }
    }
    with.tell(fmt::format("Version {} is applied{}{}.", version.number, done.empty() ? "" : " on ",
                          fmt::join(done, ", ")));
    problems = problems.empty() ? "" : "some nodes could not complete the version:" + problems;
    if (is_inverse && !problems.empty()) {
        with.warn(problems);
    }
    return is_inverse || problems.empty() ? result<>{} : fail(problems);
}

result<> check_refusals(const apply::version& version) {
    return check_version(version).and_then([](nlohmann::json said) {
        const std::string refusals = findings(std::move(said), false).text_of("refusals");
        return refusals.empty() ? result<>{} : fail(refusals);
    });
}

} // namespace

result<> install_version::run(driver& with) const {
    return places_for_action().and_then([&](const daemon_places& now) {
        return now.id == id ? await_installation(with)
               : with.proposed_version
                   ? submit(with, *with.proposed_version, false)
                   : fail("the command has ended before the nodes had its files");
    });
}

result<> restore_version::run(driver& with) const {
    return places_for_action().and_then([&](const daemon_places& now) {
        return now.id != id ? await_installation(with)
                            : now.files_of(now.number - 1).and_then([&](apply::file_set files) {
                                  return submit(with, now.next_version(std::move(files)), true);
                              });
    });
}

edit_files edit_files::between(const apply::file_set& before, const apply::file_set& after) {
    edit_files made;
    for (const std::string& path : apply::differing_paths(before, after)) {
        const std::string from = content_in(before, path);
        const std::string to = content_in(after, path);
        const auto same_start = std::ranges::mismatch(from, to).in1 - from.begin();
        const auto same_end = std::mismatch(from.rbegin(), from.rend() - same_start, to.rbegin(),
                                            to.rend() - same_start)
                                  .first -
                              from.rbegin();
        const auto same = static_cast<std::size_t>(same_start + same_end);
        const auto offset = static_cast<std::size_t>(same_start);
        made.edits.push_back({path,
                              checksum_in(before, path),
                              checksum_in(after, path),
                              offset,
                              from.size() - same,
                              {to.substr(offset, to.size() - same)}});
    }
    return made;
}

result<> edit_files::run(driver& with) const {
    const auto now = places_for_action();
    auto files = now.and_then([](const daemon_places& it) { return it.files_of(it.number); });
    if (!files) {
        return is_inverse && now && now->id == 0 ? result<>{} : tl::unexpected(files.error());
    }
    const auto are_all = [&](std::uint64_t file_edit::*checksum) {
        return std::ranges::all_of(edits, [&](const file_edit& each) {
            return checksum_in(*files, each.path) == each.*checksum;
        });
    };
    if (are_all(&file_edit::after) || (is_inverse && !are_all(&file_edit::before))) {
        return await_installation(with);
    }
    if (!are_all(&file_edit::before)) {
        return fail("another version of the files was applied meanwhile", {},
                    "see lockstep versions");
    }
    for (const file_edit& each : edits) {
        files->try_emplace(each.path, apply::stored_file{0644, {}})
            .first->second.content.replace(each.offset, each.removed_bytes, each.inserted.bytes);
        if (each.after == 0) {
            files->erase(each.path);
        }
    }
    const apply::version version = now->next_version(*std::move(files));
    return (is_checked ? check_refusals(version) : result<>{}).and_then([&] {
        return submit(with, version, is_inverse);
    });
}

change::step editing_step(std::string text, const apply::file_set& before,
                          const apply::file_set& after) {
    edit_files inverse = edit_files::between(after, before);
    inverse.is_inverse = true;
    return inverse.edits.empty()
               ? change::step{}
               : change::step{in_driver(std::move(text), edit_files::between(before, after)),
                              in_driver("Apply the earlier files", inverse)};
}

result<read_files::answer> read_files::run(const apply_here_options& how) const {
    return apply::collect({how.files.drbd, how.files.lockstep}).map([](const apply::file_set& all) {
        answer made;
        for (const auto& [path, file] : all) {
            made[path] = {file.content};
        }
        return made;
    });
}

result<read_findings::answer> read_findings::run(const apply_here_options& how) const {
    return present_findings(how);
}

result<try_files::answer> try_files::run(const apply_here_options& how) const {
    return apply::decode_version(version.bytes).map([&](const apply::version& it) {
        return errors_with(it, added, known, how);
    });
}

result<> try_on_nodes(const apply::file_set& files, const std::string& added) {
    try_files trial{{apply::encode({.number = 1, .id = 1, .files = files})}, added};
    for (const auto& [node, reply] : cluster_link()
                                         .call(read_findings::name, read_findings{}, {})
                                         .value_or(std::map<std::string, node_reply>{})) {
        trial.known.merge(
            value_in<read_findings::answer>(reply.answer).value_or(read_findings::answer{}));
    }
    if (json_text(trial).size() + 1024 > apply::version_bytes_max) {
        fmt::print(stderr, "lockstep: warning: the files are too large to be tried beforehand\n");
        return {};
    }
    return cluster_link().call(try_files::name, trial, {}).and_then([](const auto& replies) {
        nlohmann::json all = {{"nodes", nlohmann::json::object()}};
        for (const auto& [node, reply] : replies) {
            all["nodes"][node]["errors"] = reply.problem.empty() || reply.is_too_old
                                               ? reply.answer
                                               : nlohmann::json::array({reply.problem});
        }
        const std::string errors = findings(std::move(all), false).text_of("errors");
        return errors.empty()
                   ? result<>{}
                   : fail("nothing was changed, because the new files would not work:\n" + errors);
    });
}

} // namespace lockstep::daemon
