#include "daemon/cli/lockstep_setup/transaction/cluster_link.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/change/transaction.hpp"
#include "daemon/cli/lockstep_setup/version_requests.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

static node_reply reply_in(const std::string& text) {
    return value_in<node_reply>(json_in(text))
        .value_or(node_reply{.problem = cut_at_word(text, 1000), .is_too_old = true});
}

// The daemon refuses a task before any node has seen it, so a refused task may be repeated. It
// refuses while it loads a version, which another node may apply at any moment.
static result<answer> ask_past_loading(const request& task, std::chrono::seconds limit) {
    constexpr int repetitions_max = 3;
    auto said = ask(task, limit);
    for (int each = 0; each < repetitions_max && said && said->code != 0; ++each) {
        if (!await_open_places(std::min(limit, loading_limit))) {
            break;
        }
        said = ask(task, limit);
    }
    return said;
}

// The daemon reads the task from this process, so that no copy of its secrets is left behind.
result<std::map<std::string, std::string>> relay_task(const std::string& task,
                                                      std::chrono::seconds limit) {
    const owned_fd file(::memfd_create("task", MFD_CLOEXEC));
    request made;
    made.what = verb::run_task;
    made.argument = fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
    return write_whole(file.get(), made.argument, task)
        .and_then([&] { return ask_past_loading(made, limit); })
        .and_then([](const answer& said) {
            return said.code == 0 ? value_in<std::map<std::string, std::string>>(json_in(said.text))
                                  : fail(said.text);
        })
        .map_error([](error why) {
            why.code = change::code_lost;
            return why;
        });
}

result<std::map<std::string, node_reply>> cluster_link::call(const std::string& name,
                                                             const nlohmann::json& arguments,
                                                             const node_list& nodes) const {
    // It exceeds the limit of the helper on each node, whose failure says more than a time-out.
    constexpr std::chrono::seconds call_limit{660};
    const std::string task =
        json_text(node_call{.name = name, .arguments = arguments, .nodes = nodes, .term = term});
    const auto texts = relay_task(task, call_limit);
    if (!texts) {
        return tl::unexpected(texts.error());
    }
    std::map<std::string, node_reply> all;
    for (const auto& [node, text] : *texts) {
        if (nodes.empty() || std::ranges::count(nodes, node) != 0) {
            all[node] = reply_in(text);
        }
    }
    if (std::ranges::count(nodes, guest) != 0) {
        const auto text = ask_guest(task);
        all[guest] = text ? reply_in(*text) : node_reply{.problem = text.error().text()};
    }
    for (const auto& [node, reply] : all) {
        if (reply.is_superseded) {
            return fail("another command has taken the change over", {},
                        "lockstep change shows its progress", change::code_lost);
        }
    }
    return all;
}

result<std::map<std::string, nlohmann::json>> cluster_link::answers(const std::string& name,
                                                                    const nlohmann::json& arguments,
                                                                    const node_list& nodes) const {
    auto replies = call(name, arguments, nodes);
    if (!replies) {
        return tl::unexpected(replies.error());
    }
    for (const std::string& each : nodes) {
        replies->try_emplace(each, node_reply{.problem = "its daemon is offline"});
    }
    std::map<std::string, nlohmann::json> all;
    std::string problems;
    for (const auto& [node, reply] : *replies) {
        all[node] = reply.answer;
        if (!reply.problem.empty()) {
            problems += fmt::format("{}on {}: {}", problems.empty() ? "" : "\n", node,
                                    printable(reply.problem));
        }
    }
    return problems.empty() ? result<decltype(all)>(std::move(all)) : fail(problems);
}

} // namespace lockstep::daemon
