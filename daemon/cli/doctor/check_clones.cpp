#include <algorithm>
#include <array>
#include <set>
#include <strings.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/doctor/drbd_options.hpp"
#include "daemon/pacemaker/cib/duration.hpp"

namespace lockstep::doctor {

namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// What the agent's meta-data advises, where a failure has consequences: that of a notify has none.
struct advised_limit {
    std::string_view action;
    seconds limit;
};
constexpr std::array<advised_limit, 4> advised = {{{"start", seconds(240)},
                                                   {"promote", seconds(90)},
                                                   {"demote", seconds(90)},
                                                   {"stop", seconds(100)}}};
// What Pacemaker gives an operation of which nothing is said.
constexpr seconds limit_unless_said{20};

bool is_promoted_role(std::string_view role) {
    return role == "Promoted" || role == "Master";
}

std::string value_in(const cib::values& all, std::string_view name) {
    const auto found = all.find(std::string(name));
    return found != all.end() ? found->second : "";
}

bool forbids(const cib::location& constraint, const std::string& node) {
    const auto is_never = [](const std::string& score) {
        return score == "-1000000" || ::strcasecmp(score.c_str(), "-INFINITY") == 0 ||
               ::strcasecmp(score.c_str(), "-INF") == 0;
    };
    if (!constraint.node.empty()) {
        return is_never(constraint.score) &&
               ::strcasecmp(constraint.node.c_str(), node.c_str()) == 0;
    }
    const auto matches = [&node](const cib::expression& part) {
        const bool same = ::strcasecmp(part.value.c_str(), node.c_str()) == 0;
        return part.attribute == "#uname" &&
               (part.operation == "eq" ? same : part.operation == "ne" && !same);
    };
    return std::ranges::any_of(constraint.rules, [&](const cib::rule& each) {
        return is_never(each.score) && !is_promoted_role(each.role) && !each.expressions.empty() &&
               (each.any ? std::ranges::any_of(each.expressions, matches)
                         : !each.has_more && std::ranges::all_of(each.expressions, matches));
    });
}

class clone_check {
public:
    clone_check(const setup& all, const cib::resource& primitive, findings& into)
        : all_(all), pacemaker_(*all.pacemaker), its_(primitive),
          name_(value_in(primitive.parameters, "drbd_resource")),
          drbd_(all.drbd.find_resource(name_)), clone_(pacemaker_.clone_of(name_)),
          commands_(all.commands), into_(into) {}

    void run() {
        if (clone_ == nullptr) {
            into_.error(place(its_.id),
                        "the primitive is in no clone: only one node would have the replica",
                        commands_.make_promotable("ms_" + name_, its_.id));
            return;
        }
        check_options();
        check_monitors();
        check_limits();
        if (drbd_ != nullptr) {
            check_places();
            check_rivals();
        }
    }

private:
    static std::string place(const std::string& id) { return "Pacemaker, " + id; }

    // Of the clone or, as Pacemaker passes it on, of the primitive.
    std::string meta(std::string_view name) const {
        const std::string own = value_in(clone_->meta, name);
        return own.empty() ? value_in(its_.meta, name) : own;
    }

    void check_options() {
        const auto set = [&](const char* option, const char* value) {
            return commands_.set_meta(clone_->id, option, value);
        };
        if (!clone_->is_promotable) {
            into_.error(place(clone_->id),
                        "the clone is not promotable: no node can use the device",
                        set("promotable", "true"));
        }
        if (!cib::is_true(meta("notify"))) {
            into_.error(
                place(clone_->id),
                "notify is not true: the agent does not learn what happens on the other node, "
                "and refuses to start",
                set("notify", "true"));
        }
        const std::string at_once = meta("promoted-max") + meta("master-max");
        const bool is_dual = drbd_ != nullptr && net_options_of(*drbd_).allow_two_primaries;
        if (!at_once.empty() && at_once != "1" && !is_dual) {
            into_.error(
                place(clone_->id),
                fmt::format("{} nodes are to be promoted, and drbd.conf allows one", at_once),
                set("promoted-max", "1"));
        }
    }

    // Pacemaker tells the monitors of one resource apart by their intervals.
    void check_monitors() {
        const cib::operation* promoted = nullptr;
        const cib::operation* other = nullptr;
        for (const cib::operation& each : its_.operations) {
            if (each.name == "monitor" &&
                cib::duration_of(each.interval).value_or(seconds(1)).count()) {
                (is_promoted_role(each.role) ? promoted : other) = &each;
            }
        }
        const std::string way_out = commands_.set_operations(
            its_.id, "op monitor role=Promoted interval=10s timeout=20s op monitor role=Unpromoted "
                     "interval=20s timeout=20s");
        if (promoted == nullptr) {
            into_.error(
                place(its_.id),
                "no monitor of the promoted role: Pacemaker does not notice when the Primary fails",
                way_out);
        }
        if (other == nullptr) {
            into_.error(place(its_.id),
                        "no monitor of the unpromoted role: Pacemaker does not notice when a "
                        "replica fails, and keeps its promotion score",
                        way_out);
        }
        if (promoted != nullptr && other != nullptr && is_same_interval(*promoted, *other)) {
            into_.error(place(its_.id),
                        fmt::format("both monitors have the interval {}: only one of them is run",
                                    other->interval),
                        way_out);
        }
    }

    static bool is_same_interval(const cib::operation& one, const cib::operation& other) {
        const auto time = cib::duration_of(one.interval);
        return time ? time == cib::duration_of(other.interval) : one.interval == other.interval;
    }

    milliseconds limit_of(std::string_view action) const {
        for (const cib::operation& each : its_.operations) {
            if (each.name == action && !each.timeout.empty()) {
                return cib::duration_of(each.timeout).value_or(milliseconds::max());
            }
        }
        const std::string common = value_in(pacemaker_.operation_defaults, "timeout");
        return common.empty() ? limit_unless_said
                              : cib::duration_of(common).value_or(milliseconds::max());
    }

    void check_limits() {
        std::vector<std::string> low;
        std::string way_out;
        for (const advised_limit& each : advised) {
            const milliseconds given = limit_of(each.action);
            if (given < each.limit) {
                low.push_back(fmt::format("{} {} s", each.action, given.count() / 1000));
                way_out +=
                    fmt::format(" op {} timeout={}s interval=0", each.action, each.limit.count());
            }
        }
        if (!low.empty()) {
            into_.warning(
                place(its_.id),
                fmt::format("too little time for {}: Pacemaker fences a node whose stop times out",
                            fmt::join(low, ", ")),
                commands_.set_operations(its_.id, way_out.substr(1)));
        }
        check_patience();
    }

    // A promotion without the peer waits for the handler.
    void check_patience() {
        const std::string command = drbd_ != nullptr ? handler_of(*drbd_, "fence-peer") : "";
        if (command.find("crm-fence-peer") == command.npos) {
            return;
        }
        const patience limits = patience_of(command);
        const seconds longest = std::max(limits.for_peer, limits.for_cluster);
        if (limit_of("promote") <= longest) {
            into_.warning(
                place(its_.id),
                fmt::format("promote may take {} s, and fence-peer waits that long for a lost "
                            "peer ({} s): the promotion fails before it has an answer",
                            limit_of("promote").count() / 1000, longest.count()),
                commands_.set_operations(its_.id, fmt::format("op promote timeout={}s interval=0",
                                                              longest.count() + 30)));
        }
    }

    // A third node that only votes has no disk.
    void check_places() {
        std::set<const cib::cluster_node*> with_disk;
        for (const auto* host : named_hosts(*drbd_)) {
            for (const std::string& name : host->names) {
                with_disk.insert(pacemaker_.node_of_host(name));
            }
        }
        // Where a name is not Pacemaker's that is to be mended first.
        if (with_disk.empty() || with_disk.contains(nullptr) ||
            !pacemaker_.is_on("symmetric-cluster", true)) {
            return;
        }
        for (const cib::cluster_node& node : pacemaker_.nodes) {
            for (const cib::location& each : pacemaker_.locations) {
                if (with_disk.contains(&node) && bans(each, node.name) &&
                    !is_promoted_role(each.role)) {
                    into_.warning(place(each.id),
                                  fmt::format("the constraint keeps resource {} off {}, so that "
                                              "replica is not updated",
                                              name_, node.name),
                                  commands_.delete_constraint(each.id));
                }
            }
            if (!with_disk.contains(&node) && !is_kept_from(node.name)) {
                into_.error(
                    place(clone_->id),
                    fmt::format("the clone may be started on {}, which has no section in drbd.conf",
                                node.name),
                    commands_.ban(clone_->id, node.name));
            }
        }
    }

    bool bans(const cib::location& constraint, const std::string& node) const {
        return (constraint.resource == clone_->id || constraint.resource == its_.id) &&
               forbids(constraint, node);
    }

    bool is_kept_from(const std::string& node) const {
        return std::any_of(pacemaker_.locations.begin(), pacemaker_.locations.end(),
                           [&](const cib::location& each) { return bans(each, node); });
    }

    // Who else promotes it.
    void check_rivals() {
        if (all_.by_lockstepd.contains(name_)) {
            into_.error("lockstep.conf",
                        fmt::format("resource {}: both lockstepd and Pacemaker promote it", name_),
                        fmt::format("resource {} {{ promotion pacemaker; }}", name_));
        }
        if (!drbd_->become_primary_on.empty()) {
            into_.error(
                drbd_->start.text(),
                fmt::format("resource {}: become-primary-on promotes at boot what Pacemaker "
                            "promotes",
                            name_),
                "take out the line become-primary-on");
        }
    }

    const setup& all_;
    const cib::configuration& pacemaker_;
    const cib::resource& its_;
    const std::string name_;
    const config::resource* const drbd_; // null: this node's drbd.conf does not have it
    const cib::collection* const clone_;
    const status::pacemaker_commands commands_;
    findings& into_;
};

} // namespace

void check_clones(const setup& all, findings& into) {
    if (!all.pacemaker) {
        return;
    }
    for (const cib::resource& each : all.pacemaker->resources) {
        if (each.agent.ends_with(":drbd") && each.parameters.contains("drbd_resource")) {
            clone_check(all, each, into).run();
        }
    }
}

} // namespace lockstep::doctor
