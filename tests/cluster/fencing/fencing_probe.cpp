// A fencer as lockstepd has it, beside corosync:
//
//     fencing_probe LOCKSTEP.CONF
//
// Reads "fence ID" from its standard input, and prints what happens:
//
//     members ID...                  as the fencer has been told
//     way ID pacemaker|own|none      how the node would be fenced now
//     fenced ID HOW                  or: failed ID TEXT
//     off ID                         Pacemaker has fenced it by itself
//     device NAME good|broken
//     note TEXT                      problem TEXT
#include <cstdlib>
#include <iostream>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "daemon/cluster/corosync/membership.hpp"
#include "daemon/cluster/corosync/settings_reader.hpp"
#include "daemon/fencing/fencer.hpp"
#include "daemon/fencing/settings.hpp"

using namespace lockstep;
using namespace std::chrono_literals;

namespace {

void say(const std::string& line) {
    std::cout << line << std::endl;
}

class probe final : corosync::membership_user {
public:
    probe(qb_loop_t* loop, fencing::plan settings, const corosync::cluster_settings& cluster)
        : loop_(loop), look_(loop, [this] { look(); }), input_(loop, 0, [this] { read(); }) {
        std::map<arbiter::node_id, std::string> names;
        for (const corosync::cluster_node& each : cluster.nodes) {
            names[each.id] = each.name;
        }
        fencing::fencer::hooks calls;
        calls.note = [](const std::string& text) { say("note " + text); };
        calls.problem = [](const std::string& text) { say("problem " + text); };
        calls.found_off = [](arbiter::node_id node) { say(fmt::format("off {}", node)); };
        fencer_ = std::make_unique<fencing::fencer>(loop, std::move(settings), cluster.self, names,
                                                    calls);
        corosync::membership_user& to = *this;
        corosync_ = std::make_unique<corosync::membership>(loop, to);
        look_.set({});
    }

private:
    void membership(const std::optional<corosync::membership_view>& now) override {
        const arbiter::node_set nodes = now ? now->nodes : arbiter::node_set();
        fencer_->members(nodes);
        say(fmt::format("members {}", fmt::join(nodes, " ")));
    }

    void problem(const std::string& what) override { say("problem " + what); }

    void changed(const std::string& what, const std::string& is) {
        if (std::exchange(said_[what], is) != is) {
            say(what + " " + is);
        }
    }

    void look() {
        const fencing::fencing_facts facts = fencer_->facts();
        for (const fencing::node_facts& each : facts.nodes) {
            changed(fmt::format("way {}", each.node), each.pacemaker         ? "pacemaker"
                                                      : each.methods.empty() ? "none"
                                                                             : "own");
        }
        for (const fencing::device_facts& each : facts.devices) {
            if (each.is != fencing::device_facts::health::unknown) {
                changed("device " + each.name,
                        each.is == fencing::device_facts::health::good ? "good" : "broken");
            }
        }
        look_.set(20ms);
    }

    void read() {
        char text[64];
        const ssize_t got = ::read(0, text, sizeof text - 1);
        if (got <= 0) {
            qb_loop_stop(loop_);
            return;
        }
        text[got] = 0;
        constexpr std::string_view wanted = "fence ";
        if (std::string_view(text).starts_with(wanted)) {
            const auto node =
                static_cast<arbiter::node_id>(std::strtoul(text + wanted.size(), nullptr, 10));
            fencer_->fence(node, [node](const fencing::outcome& what) {
                say(what.done ? fmt::format("fenced {} {}", node, what.how)
                              : fmt::format("failed {} {}", node, what.text));
            });
        }
    }

    qb_loop_t* const loop_;
    std::map<std::string, std::string> said_;
    daemon::loop_timer look_;
    daemon::watched_descriptor input_;
    std::unique_ptr<fencing::fencer> fencer_;
    std::unique_ptr<corosync::membership> corosync_;
};

} // namespace

int main(int count, char** words) {
    const std::string file = count == 2 ? words[1] : "";
    const auto document = settings::read_document(file);
    const auto cluster = corosync::read_cluster_settings();
    if (!document || !cluster) {
        say((document ? cluster.error() : document.error()).text());
        return 1;
    }
    auto plan = fencing::read_plan(*document, file);
    if (!plan) {
        say(plan.error().text());
        return 1;
    }
    qb_loop_t* const loop = qb_loop_create();
    {
        probe its(loop, *std::move(plan), *cluster);
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    return 0;
}
