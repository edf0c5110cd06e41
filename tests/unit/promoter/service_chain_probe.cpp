// A chain of services as the daemon has it, driven by lines:
//
//     service_chain_probe FILE
//
// FILE has what lockstep.conf has in `services { ... }`. It reads "start MS" (the settling time is
// over then), "stop" and "facts", and prints "running", "stopped", "failed STEP: REASON", "said
// ..." and a line for each step. It ends with its standard input, and leaves the services as they
// are.
#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <string>

#include <fmt/format.h>

#include "daemon/base/loop/descriptor.hpp"
#include "daemon/services/steps/service_chain.hpp"

using namespace lockstep;
using namespace lockstep::services;

namespace {

// A line, whatever the text has in it.
void print(std::string text) {
    for (char& each : text) {
        each = each == '\n' ? ' ' : each;
    }
    std::puts(text.c_str());
    std::fflush(stdout);
}

void obey(service_chain& chain, const std::string& line) {
    if (line == "stop") {
        chain.stop();
    } else if (line == "facts") {
        for (const step_facts& each : chain.facts().steps) {
            print(fmt::format("fact {}: {} restarts={} {}", each.name, name_of(each.state),
                              each.restarts, each.problem));
        }
        print("facts end");
    } else {
        const std::chrono::milliseconds after(std::atoi(line.substr(line.find(' ')).c_str()));
        chain.start(std::chrono::steady_clock::now() + after);
    }
}

} // namespace

int main(int count, char** arguments) {
    if (count != 2) {
        return 2;
    }
    const auto document = settings::read_document(arguments[1]);
    auto steps = document ? parse_services(document->at(0), "r0")
                          : result<std::vector<service_step>>(tl::unexpected(document.error()));
    if (!steps) {
        print(steps.error().text());
        return 1;
    }
    qb_loop_t* const loop = qb_loop_create();
    {
        service_chain chain(
            loop, *std::move(steps),
            [&chain](std::optional<chain_state> end) {
                if (const auto failure = chain.facts().failure;
                    failure && end == chain_state::failed) {
                    print(fmt::format("failed {}: {}", failure->step, failure->reason));
                } else if (end) {
                    print(std::string(name_of(*end)));
                }
            },
            [](const std::string& line) { print("said " + line); });
        ::fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK);
        std::string unfinished;
        const daemon::watched_descriptor input(loop, STDIN_FILENO, [&] {
            std::array<char, 4096> part;
            const ssize_t got = ::read(STDIN_FILENO, part.data(), part.size());
            if (got <= 0) {
                qb_loop_stop(loop);
                return;
            }
            unfinished.append(part.data(), static_cast<std::size_t>(got));
            for (std::size_t end; (end = unfinished.find('\n')) != std::string::npos;
                 unfinished.erase(0, end + 1)) {
                obey(chain, unfinished.substr(0, end));
            }
        });
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    return 0;
}
