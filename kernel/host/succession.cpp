#include "kernel/host/succession.hpp"

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>

#include <fmt/format.h>

#include "kernel/base/program.hpp"
#include "kernel/host/keeper_message.hpp"

namespace lockstep::host {

namespace {

// An engine that has lasted so long ends a row of deaths.
constexpr std::chrono::seconds lasting{30};
constexpr unsigned deaths_in_a_row_max = 10;

// If that fails the successor has died, which its socket tells.
void hand_over(int socket, std::vector<std::string> texts, const std::vector<int>& fds) {
    keeper_message message;
    message.what = keeper_message::kind::hold;
    message.texts = std::move(texts);
    (void)send_message(socket, message, fds);
}

} // namespace

bool succession::is_wanted() const {
    return !settings_.command.empty() && ::access(settings_.note.c_str(), F_OK) == 0;
}

void succession::give_up() {
    if (!settings_.note.empty()) {
        ::unlink(settings_.note.c_str());
    }
    let_go_of_all();
}

bool succession::dies_too_often() {
    const auto now = std::chrono::steady_clock::now();
    if (now - std::exchange(last_start_, now) >= lasting) {
        deaths_in_a_row_ = 0;
    }
    return held_.erase(held_on_purpose) == 0 && ++deaths_in_a_row_ > deaths_in_a_row_max;
}

result<> succession::spawn(int socket) const {
    // The keeper ignores signals that an engine obeys.
    const auto started = start_program(
        {.words = settings_.command,
         .environment = environment_with({fmt::format("{}={}", keeper_socket_variable, socket)}),
         .kept_open = socket,
         .resets_signals = true});
    if (!started) {
        return fail_errno(started.error().code, "cannot start the next engine",
                          settings_.command[0]);
    }
    return {};
}

result<owned_fd> succession::start_successor(int log, int claim) {
    if (dies_too_often()) {
        return fail(
            fmt::format("{} engines in a row have not lasted {} s: no further one is started",
                        deaths_in_a_row_max, lasting.count()));
    }
    int pair[2] = {-1, -1};
    if (::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        return fail_errno(errno, "cannot make a socket pair for the next engine");
    }
    owned_fd ours(pair[0]);
    if (auto started = spawn(owned_fd(pair[1]).get()); !started) {
        return tl::unexpected(started.error());
    }
    hand_over(ours.get(), {held_log}, {log});
    hand_over(ours.get(), {held_claim}, {claim});
    for (const auto& [key, item] : held_) {
        std::vector<std::string> texts = {key};
        texts.insert(texts.end(), item.texts.begin(), item.texts.end());
        hand_over(ours.get(), std::move(texts), numbers_of(item.fds));
    }
    hand_over(ours.get(), {}, {});
    return ours;
}

result<held_items> receive_held_items(int socket) {
    held_items all;
    for (;;) {
        auto received = receive_message(socket);
        if (!received || !*received) {
            return fail("the keeper has not handed over what it holds");
        }
        const std::vector<std::string>& texts = (*received)->message.texts;
        if (texts.empty()) {
            return all;
        }
        all[texts[0]] = {{texts.begin() + 1, texts.end()}, std::move((*received)->fds)};
    }
}

} // namespace lockstep::host
