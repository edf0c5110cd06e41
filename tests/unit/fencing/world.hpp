// A fencer on a real main loop, with agents that are scripts: each does what a file says, and
// writes down what it was asked for. Pacemaker's side is a script too, in place of
// lockstep-stonith.
#pragma once

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>
#include <string>
#include <sys/stat.h>
#include <vector>

#include "daemon/base/loop/timer.hpp"
#include "daemon/fencing/fencer.hpp"
#include "unit/cmocka.hpp"

namespace lockstep::fencing {

// Its option `to` is the directory. The file PLUG.ACTION there is what it does; else it succeeds.
constexpr const char* agent_script = R"(#!/bin/sh
while IFS='=' read -r name value; do export "o_$name=$value"; done
if [ "$o_action" = metadata ]; then
    echo '<resource-agent><parameters><parameter name="action"/><parameter name="to" required="1"/>'
    echo '<parameter name="plug"/></parameters><actions/></resource-agent>'
    exit 0
fi
cd "$o_to" || exit 1
echo "$o_plug:$o_action" >>log
[ ! -e "$o_plug.$o_action" ] || . "./$o_plug.$o_action"
)";

// The file `events` is what it prints; `answer` how it ends when it is asked to fence.
constexpr const char* client_script = R"(#!/bin/sh
cd "${0%/*}" || exit 1
case $1 in
watch) exec tail -n +1 -s 0.05 -f events ;;
fence) echo "pacemaker:$2:$3" >>log; . ./answer ;;
esac
)";

struct world {
    world() {
        char made[] = "/tmp/lockstep-fencer-XXXXXX";
        assert_non_null(::mkdtemp(made));
        directory = made;
        put("agent", agent_script);
        put("client", client_script);
        put("events", "runs no\n");
        for (const char* each : {"agent", "client"}) {
            ::chmod((directory / each).c_str(), 0700);
        }
        settings.source = "lockstep.conf";
        settings.monitor_interval = {};
        settings.limit = std::chrono::seconds(60);
        settings.retries = 0;
        settings.pacemaker = false;
    }

    ~world() {
        under_test.reset();
        qb_loop_destroy(loop);
        std::filesystem::remove_all(directory);
    }
    world(const world&) = delete;
    world& operator=(const world&) = delete;

    void put(const std::string& file, const std::string& text) const {
        std::ofstream(directory / file) << text;
    }

    // The devices that the agents ran for, and what for: "a:off b:off ".
    std::string log() const {
        std::ifstream file(directory / "log");
        std::string all;
        for (std::string line; std::getline(file, line);) {
            all += line + " ";
        }
        return all;
    }

    void device_called(const std::string& name) {
        settings.devices.push_back(
            {name, directory / "agent", {{"to", directory}, {"plug", name}}, "f:1"});
    }

    // Each method is one device, or two: "a+b".
    void node_called(const std::string& name, const std::vector<std::string>& methods) {
        fenced_node made{name, {}, {}, "f:2"};
        for (const std::string& each : methods) {
            method way{"m" + std::to_string(made.methods.size() + 1), {}};
            std::istringstream names(each);
            for (std::string device; std::getline(names, device, '+');) {
                way.uses.push_back({device, {}, std::nullopt, "f:3"});
                if (settings.find_device(device) == nullptr) {
                    device_called(device);
                }
            }
            made.methods.push_back(way);
        }
        settings.nodes.push_back(made);
    }

    fencer& start() {
        fencer::hooks calls;
        calls.note = [this](const std::string& text) { notes += text + "\n"; };
        calls.problem = [this](const std::string& text) { problems += text + "\n"; };
        calls.found_off = [this](node_id node) { found_off.insert(node); };
        under_test = std::make_unique<fencer>(
            loop, settings, 1, std::map<node_id, std::string>{{1, "alpha"}, {2, "beta"}}, calls,
            directory / "client");
        return *under_test;
    }

    void fence(node_id node) {
        ++asked;
        under_test->fence(node, [this](const outcome& what) { outcomes.push_back(what); });
    }

    outcome fenced(node_id node) {
        fence(node);
        until([this] { return outcomes.size() == asked; });
        return outcomes.back();
    }

    template <class Condition>
    void until(Condition is) {
        const auto late = std::chrono::steady_clock::now() + std::chrono::seconds(60);
        daemon::loop_timer look(loop, [&] {
            if (is() || std::chrono::steady_clock::now() > late) {
                qb_loop_stop(loop);
            } else {
                look.set(std::chrono::milliseconds(5));
            }
        });
        look.set({});
        qb_loop_run(loop);
        assert_true(is());
    }

    std::filesystem::path directory;
    qb_loop_t* const loop = qb_loop_create();
    plan settings;
    std::unique_ptr<fencer> under_test;
    std::string notes;
    std::string problems;
    node_set found_off;
    std::size_t asked = 0;
    std::vector<outcome> outcomes;
};

inline void contains(const std::string& text, const std::string& what) {
    if (text.find(what) == std::string::npos) {
        fail_msg("no '%s' in: %s", what.c_str(), text.c_str());
    }
}

} // namespace lockstep::fencing
