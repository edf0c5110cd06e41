// lockstep-rehearse: runs rehearsals on this node, for lockstepd and `lockstep rehearse`.
//
//   start STATE RESOURCE         starts the unit; standard input may have a further check
//   run STATE RESOURCE FILE      is that unit; it removes the file with the check
//   inside                       is the unit within the copy of the system
//   results STATE [RESOURCE...]  removes the records of these resources, and prints the others
//
// STATE is the state directory of lockstepd.
#include <unistd.h>

#include <cstdio>
#include <filesystem>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/rehearse/inside.hpp"
#include "daemon/cli/rehearse/supervisor.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace {

using namespace lockstep;

constexpr std::chrono::seconds systemd_limit{20};

bool is_running() {
    return daemon::run_to_end(
               {{"systemctl", "is-active", rehearsal::unit_name}, {}, {}, systemd_limit})
        .good();
}

// The servers of the images must outlive the file systems on them, so they end by themselves.
result<> start(const std::string& state_directory, const std::string& resource) {
    const std::string check = read_text(STDIN_FILENO, "the check").value_or("");
    const std::string file = fmt::format("{}/check-{}", rehearsal::run_directory, ::getpid());
    std::error_code ignored; // the write then fails
    std::filesystem::create_directories(rehearsal::run_directory, ignored);
    return replace_file(file, check, {.is_durable = false}).and_then([&]() -> result<> {
        const auto done = daemon::run_to_end(
            {{"systemd-run", "--quiet", "--collect", fmt::format("--unit={}", rehearsal::unit_name),
              "--description=Lockstep rehearsal", "--property=KillMode=process",
              daemon::helper_program("lockstep-rehearse"), "run", state_directory, resource, file},
             {},
             {},
             systemd_limit});
        if (done.good()) {
            return {};
        }
        ::unlink(file.c_str());
        if (is_running()) {
            return fail(
                "another rehearsal runs there", {},
                fmt::format("wait for it, or run there: systemctl stop {}", rehearsal::unit_name));
        }
        return rehearsal::note_obstacle(state_directory, resource,
                                        "systemd has not started it: " + done.end.text());
    });
}

result<> run(const std::vector<std::string>& words) {
    const std::string command = words.empty() ? "" : words[0];
    if (command == "inside") {
        return rehearsal::rehearse_inside();
    }
    if (command == "start" && words.size() == 3) {
        return start(words[1], words[2]);
    }
    if (command == "run" && words.size() == 4) {
        const std::string check = read_file_unchanged(words[3]).value_or("");
        ::unlink(words[3].c_str());
        return rehearsal::supervise(words[1], words[2], check);
    }
    if (command != "results" || words.size() < 2) {
        return fail("this program is for lockstepd", {}, "use lockstep rehearse");
    }
    for (const std::string& each : std::span(words).subspan(2)) {
        rehearsal::remove_record(words[1], each);
    }
    fmt::print("{}\n", rehearsal::encode(rehearsal::load_records(words[1])));
    return {};
}

} // namespace

int main(int argc, char** argv) try {
    const result<> done = run({argv + 1, argv + argc});
    if (!done) {
        fmt::print(stderr, "{}\n", done.error().text());
    }
    return done ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 1;
}
