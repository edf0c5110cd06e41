// drbdmon: the resources of this node on a terminal.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/drbdmon/command.hpp"
#include "agent/drbdmon/observer.hpp"
#include "agent/drbdmon/picture.hpp"
#include "agent/drbdmon/terminal.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::drbdmon;
using clock_type = std::chrono::steady_clock;

constexpr std::chrono::seconds looks_again_after{1};
constexpr std::array<std::pair<char, std::string_view>, 6> verbs = {{
    {'p', "primary"},
    {'s', "secondary"},
    {'c', "connect"},
    {'d', "disconnect"},
    {'a', "attach"},
    {'v', "verify"},
}};

class monitor {
public:
    void look() {
        observer_.look(now_);
        if (running_) {
            if (const auto said = running_->outcome()) {
                now_.says = *said;
                running_.reset();
            }
        }
    }

    std::vector<line> picture(size of) const { return picture_of(now_, of); }

    // False: that is all.
    bool pressed(int key) {
        if (!asked_.empty()) {
            const std::string verb = std::exchange(asked_, {});
            now_.says.clear();
            if (key == 'y') {
                running_ = std::make_unique<command>(verb, now_.chosen);
                now_.says = running_->words() + " ...";
            }
            return true;
        }
        if (key == 'q') {
            return false;
        }
        if (key == 'k' || key == static_cast<int>(special_key::up)) {
            choose(-1);
        } else if (key == 'j' || key == static_cast<int>(special_key::down)) {
            choose(1);
        } else if (!running_) {
            ask(key);
        }
        return true;
    }

private:
    void choose(int by) {
        const std::vector<std::string> names = order_of(now_);
        if (names.empty()) {
            return;
        }
        const auto found = std::find(names.begin(), names.end(), now_.chosen);
        const auto at = found == names.end() ? 0 : static_cast<int>(found - names.begin());
        const int last = static_cast<int>(names.size()) - 1;
        now_.chosen = names[static_cast<std::size_t>(std::clamp(at + by, 0, last))];
        now_.says.clear();
    }

    void ask(int key) {
        now_.says.clear();
        choose(0);
        for (const auto& [letter, verb] : verbs) {
            if (key == letter && !now_.chosen.empty()) {
                asked_ = verb;
                now_.says = fmt::format("drbdadm {} {}? y/n", verb, now_.chosen);
            }
        }
    }

    observer observer_;
    scene now_;
    std::string asked_; // a verb that is to be confirmed
    std::unique_ptr<command> running_;
};

void print_once(monitor& of) {
    of.look();
    const char* const columns = std::getenv("COLUMNS");
    const std::size_t width = columns != nullptr ? std::strtoul(columns, nullptr, 10) : 0;
    for (const line& each : of.picture({1000, width != 0 ? width : 80})) {
        std::string text;
        for (const span& part : each) {
            text += part.text;
        }
        if (!text.empty()) {
            fmt::print("{}\n", text.substr(0, text.find_last_not_of(' ') + 1));
        }
    }
}

void run(monitor& of, bool coloured) {
    terminal shown(coloured);
    clock_type::time_point looked;
    for (;;) {
        const auto due = looked + looks_again_after;
        if (clock_type::now() >= due) {
            looked = clock_type::now();
            of.look();
        }
        shown.show(of.picture(terminal::now()));
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(looked + looks_again_after -
                                                                       clock_type::now());
        const auto key = terminal::key(std::max(left, std::chrono::milliseconds(0)));
        if (key && !of.pressed(*key)) {
            return;
        }
    }
}

} // namespace

int main(int argc, char** argv) {
    bool once = false;
    bool plain = false;
    CLI::App program("the resources of this node", "drbdmon");
    program.add_flag("--once", once, "prints the state once and exits");
    program.add_flag("--no-color", plain, "without colours");
    CLI11_PARSE(program, argc, argv);
    if (control::runtime_directory().forbidden()) {
        fmt::print(stderr, "drbdmon: only root may look into {}\n",
                   control::runtime_directory().root());
        return 1;
    }
    monitor of;
    if (once || ::isatty(STDIN_FILENO) == 0 || ::isatty(STDOUT_FILENO) == 0) {
        print_once(of);
        return 0;
    }
    run(of, !plain && std::getenv("NO_COLOR") == nullptr);
    return 0;
}
