#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "daemon/cli/doctor/checks.hpp"

namespace lockstep::doctor {

namespace {

bool is_promoted(const std::string& word) {
    return word == "Promoted" || word == "Master" || word == "promote";
}

// What is only preferred does not hold when it matters: after a failed promotion, or one that is
// repeated. Where nothing is said it is mandatory.
std::vector<cib::relation> mandatory(std::vector<cib::relation> all) {
    std::erase_if(all, [](const cib::relation& each) {
        constexpr std::string_view words[] = {"", "Mandatory", "INFINITY", "+INFINITY", "1000000"};
        return std::find(std::begin(words), std::end(words), each.score) == std::end(words);
    });
    return all;
}

// The clone's device under all names that it has.
std::set<std::string> devices_of(const config::resource& resource) {
    std::set<std::string> all;
    if (resource.me == nullptr) {
        return all;
    }
    for (const config::volume& each : resource.me->volumes) {
        if (each.device) {
            all.insert(*each.device);
        }
        if (each.minor) {
            all.insert(fmt::format("/dev/drbd{}", *each.minor));
        }
        all.insert(fmt::format("/dev/drbd/by-res/{}/{}", resource.name, each.number));
        all.insert("/dev/drbd/by-res/" + resource.name);
    }
    return all;
}

// What something is placed with, or starts after: directly, or by way of others.
class leader_search {
public:
    leader_search(const cib::configuration& pacemaker, const std::vector<cib::relation>& all)
        : pacemaker_(pacemaker), all_(mandatory(all)) {}

    bool leads(const std::string& clone, const std::string& user) {
        add(user);
        return std::any_of(all_.begin(), all_.end(), [&](const cib::relation& each) {
            // A set may have them in either order.
            return (each.first == clone && is_promoted(each.first_role) &&
                    names_.contains(each.then)) ||
                   (each.then == clone && is_promoted(each.then_role) &&
                    names_.contains(each.first));
        });
    }

private:
    void add(const std::string& id) {
        if (!seen_.insert(id).second) {
            return;
        }
        add_names(id);
        add_members(id);
        for (const cib::relation& each : all_) {
            if (names_.contains(each.then)) {
                add(each.first);
            }
        }
    }

    // What constraints may name for it: itself, its group, and the clone of that. Those before it
    // in the group lead it, too.
    void add_names(const std::string& id) {
        const cib::resource* const resource = pacemaker_.find_resource(id);
        const cib::collection* const group = pacemaker_.find_collection(id);
        std::string above = resource != nullptr ? resource->parent
                            : group != nullptr  ? group->parent
                                                : "";
        names_.insert(id);
        if (resource != nullptr && !above.empty()) {
            for (const cib::resource& each : pacemaker_.resources) {
                if (each.id == id) {
                    break;
                }
                if (each.parent == above) {
                    add(each.id);
                }
            }
        }
        while (!above.empty() && names_.insert(above).second) {
            const auto* const more = pacemaker_.find_collection(above);
            above = more != nullptr ? more->parent : "";
        }
    }

    void add_members(const std::string& collection) {
        for (const cib::resource& each : pacemaker_.resources) {
            if (each.parent == collection) {
                add(each.id);
            }
        }
        for (const cib::collection& each : pacemaker_.collections) {
            if (each.parent == collection) {
                add(each.id);
            }
        }
    }

    const cib::configuration& pacemaker_;
    const std::vector<cib::relation> all_;
    std::set<std::string> names_; // whose constraints hold for the user
    std::set<std::string> seen_;
};

void check_user(const cib::configuration& pacemaker, status::pacemaker_commands commands,
                const cib::resource& user, const std::string& device, const std::string& clone,
                findings& into) {
    const std::string top = user.parent.empty() ? user.id : user.parent;
    const std::string where = "Pacemaker, " + user.id;
    if (!leader_search(pacemaker, pacemaker.colocations).leads(clone, user.id)) {
        into.error(where,
                   fmt::format("it uses {}, and may run where {} is not promoted", device, clone),
                   commands.colocate(top, clone));
    }
    if (!leader_search(pacemaker, pacemaker.orders).leads(clone, user.id)) {
        into.error(where,
                   fmt::format("it uses {}, and may start before {} is promoted", device, clone),
                   commands.order(top, clone));
    }
}

} // namespace

void check_users(const setup& all, findings& into) {
    if (!all.pacemaker) {
        return;
    }
    for (const auto& drbd : all.drbd.resources) {
        const auto* const clone = all.pacemaker->clone_of(drbd->name);
        if (clone == nullptr) {
            continue;
        }
        const auto devices = devices_of(*drbd);
        for (const cib::resource& each : all.pacemaker->resources) {
            const auto device = each.parameters.find("device");
            if (device != each.parameters.end() && devices.contains(device->second)) {
                check_user(*all.pacemaker, all.commands, each, device->second, clone->id, into);
            }
        }
    }
}

} // namespace lockstep::doctor
