#include "daemon/cli/cman/crm_text.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/cman/agent_calls.hpp"
#include "daemon/cli/cman/crm_words.hpp"
#include "daemon/cli/cman/fence_text.hpp"
#include "daemon/cli/cman/placement_text.hpp"

namespace lockstep::cman {

namespace {

bool has_drbd(const std::vector<service_part>& parts) {
    return std::any_of(parts.begin(), parts.end(), [](const service_part& each) {
        return each.kind == "drbd" || has_drbd(each.parts);
    });
}

// Nothing but a virtual machine: it needs no group, in which it could not migrate.
bool is_machine(const service& group) {
    return group.parts.size() == 1 && group.parts.front().kind == "vm";
}

class crm_writer {
public:
    crm_writer(const fencing::cman_cluster& cluster, const managed_services& services,
               const pacemaker_here& here, std::vector<std::string>& notes)
        : cluster_(cluster), services_(services), here_(here), notes_(notes),
          has_drbd_(std::any_of(services.services.begin(), services.services.end(),
                                [](const service& each) { return has_drbd(each.parts); })) {}

    std::string write() {
        // What people call it by is the service's name, also where a part of it has the same.
        std::vector<std::string> names;
        for (const service& each : services_.services) {
            names.push_back(ids_.take(each.name));
        }
        text_ = fence_text(cluster_, here_, ids_, notes_);
        for (std::size_t at = 0; at < names.size(); ++at) {
            write_service(services_.services[at], names[at]);
        }
        return text_ + placement_text(cluster_, services_.domains, placed_, ids_, notes_);
    }

private:
    struct members {
        std::vector<std::string> in_order;
        std::vector<std::string> clones;
        std::set<agent_call> calls;
    };

    void write_service(const service& group, const std::string& id) {
        members all;
        add_parts(group, id, group.parts, {}, all);
        if (all.in_order.empty()) {
            notes_.push_back(fmt::format("{}: service {} has nothing {}", group.where, group.name,
                                         all.clones.empty()
                                             ? "that could be started"
                                             : "but a replicated device: Pacemaker chooses where "
                                               "that is promoted"));
            return;
        }
        if (!is_machine(group)) {
            text_ +=
                fmt::format("group {} {}{}\n", id, fmt::join(all.in_order, " "), meta_of(group));
        }
        for (const std::string& clone : all.clones) {
            const bool is_promoted = clone != locks_;
            text_ += fmt::format("colocation {0}-with-{1} inf: {0} {1}{2}\n"
                                 "order {0}-after-{1} Mandatory: {1}{3} {0}:start\n",
                                 id, clone, is_promoted ? ":Promoted" : "",
                                 is_promoted ? ":promote" : ":start");
        }
        placed_.push_back({id, &group, std::move(all.calls)});
    }

    // What contains others starts before them.
    void add_parts(const service& owner, const std::string& id,
                   const std::vector<service_part>& parts, const surroundings& around,
                   members& into) {
        for (const service_part& each : parts) {
            if (each.kind == "drbd") {
                add_clone(into, clone_of(each));
            } else if (is_drbd_script(each) && has_drbd_) {
                notes_.push_back(
                    fmt::format("{}: the script drbd is left out, for Pacemaker starts "
                                "the resources that a <drbd> names; another one needs "
                                "a clone as theirs",
                                each.where));
            } else if (!is_only_a_frame(each)) {
                add_part(owner, is_machine(owner) ? id : ids_.take(id_of(each)), each, around,
                         into);
            }
            add_parts(owner, id, each.parts, within(each, around), into);
        }
    }

    surroundings within(const service_part& part, const surroundings& around) {
        const std::string directory = part.option("mountpoint");
        if (directory.empty()) {
            return around;
        }
        const std::string fsid = part.option("fsid");
        return {directory, fsid.empty() ? std::to_string(++file_systems_) : fsid};
    }

    static void add_clone(members& into, const std::string& clone) {
        if (!clone.empty() &&
            std::find(into.clones.begin(), into.clones.end(), clone) == into.clones.end()) {
            into.clones.push_back(clone);
        }
    }

    void add_part(const service& owner, const std::string& id, const service_part& part,
                  const surroundings& around, members& into) {
        const std::string what = fmt::format("{}: <{}> {}", part.where, part.kind,
                                             part.option(part.kind == "ip" ? "address" : "name"));
        agent_call call = call_for(part, around, here_);
        if (call.agent.empty()) {
            notes_.push_back(fmt::format("{} is left out: find an agent for it with `crm ra list "
                                         "ocf`",
                                         what));
            return;
        }
        const agent_here agent = here_.find(call.agent);
        if (agent.is_missing) {
            notes_.push_back(fmt::format(
                "{} is left out, for {} is not on this machine; its lines "
                "begin with #: {}",
                what, call.agent, call.note.empty() ? "install it and convert again" : call.note));
            text_ += as_comment(primitive_text(id, call, owner));
            return;
        }
        std::vector<std::string> unknown;
        call.options = options_for(agent, call.options, unknown);
        for (const std::string& each : unknown) {
            notes_.push_back(fmt::format("{}: {} has no option '{}' here: it is left out", what,
                                         call.agent, each));
        }
        if (const auto missing = missing_options(agent, call.options); !missing.empty()) {
            notes_.push_back(fmt::format("{} is left out: it says nothing of its {}", what,
                                         fmt::join(missing, ", ")));
            return;
        }
        if (!call.note.empty()) {
            note_once(call.note);
        }
        if (const auto names = take_out_unwritable(call.options); !names.empty()) {
            notes_.push_back(fmt::format("{}: crmsh can't write its {}: crm_resource --resource {} "
                                         "--set-parameter {} --parameter-value ...",
                                         what, fmt::join(names, ", "), id, names.front()));
        }
        if (is_cluster_file_system(part)) {
            add_clone(into, locks());
        }
        into.in_order.push_back(id);
        text_ += primitive_text(id, call, owner);
        call.note.clear();
        into.calls.insert(std::move(call));
    }

    static std::string id_of(const service_part& part) {
        const std::string name = part.option("name");
        return !name.empty() ? name : part.kind + "-" + part.option("address");
    }

    std::string primitive_text(const std::string& id, const agent_call& call,
                               const service& owner) const {
        const bool may_restart = owner.after_failure != recovery::disable;
        const bool may_move = may_restart && owner.after_failure != recovery::restart_or_disable;
        std::string text = fmt::format("primitive {} {}", id, call.agent);
        text += call.options.empty() ? "" : " \\\n    params" + pairs_text(call.options);
        text += is_machine(owner) ? meta_of(owner) : "";
        text += fmt::format(" \\\n    op monitor interval=20s timeout=90s{}"
                            " \\\n    op start timeout=120s interval=0{} op stop timeout=120s "
                            "interval=0\n",
                            may_restart ? "" : " on-fail=stop", may_move ? "" : " on-fail=stop");
        return text;
    }

    // Cluster file systems ask each other by the kernel's lock manager, which cman started.
    std::string locks() {
        const char* const agent = "ocf:pacemaker:controld";
        if (here_.find(agent).is_missing) {
            note_once("cluster file systems need the lock manager, which is not on this machine: "
                      "install the package dlm-controld and convert again");
        } else if (locks_.empty()) {
            const std::string primitive = ids_.take("dlm");
            locks_ = ids_.take("dlm-everywhere");
            // Without quorum the lock manager answers nobody: what uses it can't be stopped then.
            // crm takes all properties in one statement, the first.
            text_.insert(text_.find('\n'), " no-quorum-policy=freeze");
            text_ += fmt::format("primitive {} {} \\\n"
                                 "    op monitor interval=60s timeout=60s \\\n"
                                 "    op start timeout=90s interval=0 op stop timeout=100s "
                                 "interval=0\n"
                                 "clone {} {} meta interleave=true\n",
                                 primitive, agent, locks_, primitive);
        }
        return locks_;
    }

    std::string clone_of(const service_part& part) {
        const std::string resource = part.option("resource");
        if (resource.empty()) {
            notes_.push_back(
                fmt::format("{}: <drbd> names no resource: it is left out", part.where));
            return {};
        }
        const auto known = clones_.find(resource);
        if (known != clones_.end()) {
            return known->second;
        }
        const std::string primitive = ids_.take("drbd-" + resource);
        const std::string clone = ids_.take("ms-" + resource);
        text_ += fmt::format(
            "primitive {} ocf:lockstep:drbd \\\n"
            "    params{} \\\n"
            "    op start timeout=240s interval=0 op stop timeout=100s interval=0 \\\n"
            "    op promote timeout=120s interval=0 op demote timeout=90s interval=0 \\\n"
            "    op notify timeout=90s interval=0 \\\n"
            "    op monitor role=Promoted interval=10s timeout=20s \\\n"
            "    op monitor role=Unpromoted interval=20s timeout=20s\n"
            "clone {} {} \\\n"
            "    meta promotable=true notify=true interleave=true clone-max=2\n",
            primitive, pairs_text({{"drbd_resource", resource}}), clone, primitive);
        if (cluster_.nodes.size() > 2) {
            notes_.push_back(
                fmt::format("keep {0} from the nodes without a disk of {1}: crm configure "
                            "location {0}-not-on-NODE {0} resource-discovery=never "
                            "-inf: NODE",
                            clone, resource));
        }
        return clones_.emplace(resource, clone).first->second;
    }

    void note_once(std::string text) {
        if (told_.insert(text).second) {
            notes_.push_back(std::move(text));
        }
    }

    std::string meta_of(const service& group) const {
        std::map<std::string, std::string> all;
        if (!group.starts_itself) {
            all["target-role"] = "Stopped";
        }
        // A node where it failed is a way out again when the others fail, too.
        if (group.after_failure == recovery::relocate) {
            all["migration-threshold"] = "1";
            all["failure-timeout"] = "300s";
        } else if (group.after_failure == recovery::restart && group.restarts_max > 0) {
            all["migration-threshold"] = std::to_string(group.restarts_max + 1);
            if (group.restart_counts_for > 0) {
                all["failure-timeout"] = fmt::format("{}s", group.restart_counts_for);
            }
        }
        all["resource-stickiness"] = std::to_string(stickiness_of(group, services_.domains));
        if (is_machine(group) && group.parts.front().option("migrate") != "pause") {
            all["allow-migrate"] = "true";
        }
        return " \\\n    meta" + pairs_text(all);
    }

    const fencing::cman_cluster& cluster_;
    const managed_services& services_;
    const pacemaker_here& here_;
    std::vector<std::string>& notes_;
    const bool has_drbd_;
    unique_ids ids_;
    std::map<std::string, std::string> clones_; // by DRBD's resource
    std::string locks_;                         // the clone of the lock manager; empty: none yet
    unsigned file_systems_ = 0;                 // that have a number for NFS
    std::vector<placed_service> placed_;
    std::set<std::string> told_;
    std::string text_;
};

} // namespace

std::string crm_text(const fencing::cman_cluster& cluster, const managed_services& services,
                     const pacemaker_here& here, std::vector<std::string>& notes) {
    return crm_writer(cluster, services, here, notes).write();
}

} // namespace lockstep::cman
