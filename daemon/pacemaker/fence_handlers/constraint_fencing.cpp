#include "daemon/pacemaker/fence_handlers/constraint_fencing.hpp"

#include <algorithm>
#include <cctype>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::fence_handlers {

namespace {

using std::chrono::milliseconds;

constexpr milliseconds look_again_after{500};
constexpr milliseconds try_again_after{50};
// Pacemaker 3 knows the role by no other name than "Promoted".
constexpr std::uint32_t schema_without_master = 4;

// Ids in XML have fewer characters than names of DRBD's resources.
std::string as_id(std::string text) {
    std::replace_if(
        text.begin(), text.end(),
        [](unsigned char each) {
            return std::isalnum(each) == 0 && each != '-' && each != '_' && each != '.';
        },
        '.');
    return text;
}

bool permits(const cib::configuration& cluster, const cib::peer_constraint& constraint,
             const std::string& node) {
    const auto* const found = cluster.find_node(node);
    return constraint.permits(found != nullptr ? *found : cib::cluster_node{node, {}});
}

} // namespace

// --- what there is ---

std::string constraint_fencing::unknown_host(const cib::configuration& cluster) const {
    std::vector<std::string_view> names;
    for (const cib::cluster_node& each : cluster.nodes) {
        names.emplace_back(each.name);
    }
    return fmt::format("this host is called {}, and Pacemaker has no such node ({}): give it that "
                       "name in corosync.conf",
                       settings_.host_name, fmt::join(names, ", "));
}

// A node that has not joined the others yet has the configuration of before it was off.
std::optional<cib::configuration> constraint_fencing::query() {
    for (;;) {
        auto read = ports_.query();
        if (read && read->has_joined(settings_.host_name)) {
            return *std::move(read);
        }
        if (ports_.elapsed() >= settings_.dc_timeout) {
            ports_.say(true, !read                                     ? read.error().text()
                             : read->node_of_host(settings_.host_name) ? "this node has not joined "
                                                                         "Pacemaker's cluster yet"
                                                                       : unknown_host(*read));
            return std::nullopt;
        }
        ports_.wait(look_again_after);
    }
}

std::optional<cib::constraint_name>
constraint_fencing::name_in(const cib::configuration& cluster) const {
    cib::constraint_name name;
    name.clone = settings_.clone;
    if (name.clone.empty()) {
        const auto* const clone = cluster.clone_of(settings_.resource);
        if (clone == nullptr) {
            return std::nullopt;
        }
        name.clone = clone->id;
    }
    const std::string resource = as_id(settings_.resource);
    name.prefix = settings_.id_prefix;
    if (!name.prefix.ends_with("-" + resource)) {
        name.prefix += "-" + resource;
    }
    name.role = !settings_.role.empty()                   ? settings_.role
                : cluster.schema >= schema_without_master ? "Promoted"
                                                          : "Master";
    return name;
}

std::optional<constraint_fencing::view> constraint_fencing::look() {
    auto cluster = query();
    if (!cluster) {
        return std::nullopt;
    }
    const auto name = name_in(*cluster);
    if (!name) {
        ports_.say(true, fmt::format("no clone in Pacemaker's configuration has a primitive with "
                                     "drbd_resource={}: add it, or name its clone by --master-id",
                                     settings_.resource));
        return std::nullopt;
    }
    auto constraint = cib::find_constraint(*cluster, *name);
    if (!constraint) {
        ports_.say(true, constraint.error().text());
        return std::nullopt;
    }
    return view{*std::move(cluster), *name, *std::move(constraint)};
}

cib::permitted_place constraint_fencing::place_of(const cib::configuration& cluster,
                                                  const std::string& node) const {
    if (const auto* const found = cluster.find_node(node)) {
        const auto attribute = found->attributes.find(settings_.attribute);
        if (attribute != found->attributes.end()) {
            return {attribute->first, attribute->second};
        }
    }
    return {"#uname", node};
}

cib::permitted_places constraint_fencing::places_of(const cib::configuration& cluster,
                                                    const std::set<std::string>& nodes) const {
    cib::permitted_places where;
    for (const std::string& each : nodes) {
        where.insert(place_of(cluster, each));
    }
    return where;
}

bool constraint_fencing::has_quorum(const view& seen) {
    return seen.cluster.has_quorum && ports_.has_quorum();
}

// --- changes ---

constraint_fencing::step constraint_fencing::apply(const std::string& patch) {
    for (;;) {
        const auto done = ports_.apply(patch);
        if (done) {
            return *done == cib::patched::done ? step::done : step::outdated;
        }
        // Nobody leads the cluster, perhaps, and somebody will soon.
        if (ports_.elapsed() >= settings_.dc_timeout) {
            ports_.say(true, done.error().text());
            return step::failed;
        }
        ports_.wait(look_again_after);
    }
}

constraint_fencing::step constraint_fencing::place(const view& seen,
                                                   const cib::permitted_places& where,
                                                   const std::string& owner) {
    cib::peer_constraint next{where, owner, {0, 1}};
    if (seen.constraint) {
        next.at = {seen.constraint->at.view, seen.constraint->at.counter + 1};
    }
    return apply(cib::patch_to_place(seen.cluster, seen.name, next));
}

bool constraint_fencing::may_try_again() {
    if (ports_.elapsed() >= settings_.timeout + settings_.dc_timeout) {
        ports_.say(true, "gave up because Pacemaker's configuration keeps changing");
        return false;
    }
    ports_.wait(try_again_after);
    return true;
}

// --- fencing ---

answer constraint_fencing::fence() {
    do {
        auto seen = look();
        if (!seen) {
            return answer::broken;
        }
        const auto who = read_participants(environment_, settings_.host_name, seen->cluster);
        if (!who) {
            ports_.say(true, who.error().text());
            return answer::broken;
        }
        if (const auto given = fence_once(*std::move(seen), *who)) {
            // The link may have come back while this was at work.
            if (*given != answer::broken && ports_.look_at_disks().peers_up_to_date) {
                ports_.say(true, "all disks of the peers are UpToDate again: nobody is fenced");
                unfence();
                return answer::broken;
            }
            return *given;
        }
    } while (may_try_again());
    return answer::broken;
}

std::optional<answer> constraint_fencing::fence_once(view seen, const participants& who) {
    if (seen.constraint) {
        if (!permits(seen.cluster, *seen.constraint, who.self)) {
            ports_.say(
                true,
                fmt::format(
                    "constraint {} excludes this node: the peer has newer data, or fenced first",
                    seen.name.id()));
            return answer::broken;
        }
        const bool is_enough =
            !who.out.empty() && std::none_of(who.out.begin(), who.out.end(), [&](const auto& each) {
                return permits(seen.cluster, *seen.constraint, each);
            });
        if (is_enough) {
            // Beyond a partition the others may have removed it.
            if (!has_quorum(seen)) {
                ports_.say(true, fmt::format("constraint {} is there, but this node is without "
                                             "quorum",
                                             seen.name.id()));
                return answer::broken;
            }
            return keep_out(seen, who, answer::fenced);
        }
    }
    const auto before = seen.constraint;
    circumstances all;
    if (!settle(seen, who, all)) {
        return answer::broken;
    }
    if (seen.constraint != before) {
        return std::nullopt;
    }
    all.quorum = has_quorum(seen);
    all.here = ports_.look_at_disks();
    all.unreachable_is_outdated = settings_.unreachable_is_outdated;
    const verdict given = judge(all);
    if (!given.place) {
        ports_.say(true, fmt::format("no constraint is placed: {}", given.why));
        return given.code;
    }
    const auto done = keep_out(seen, who, given.code);
    if (done == given.code) {
        ports_.say(false, fmt::format("constraint {} is placed: {}", seen.name.id(), given.why));
    }
    return done;
}

// Of the places that are permitted already, those of the nodes to be left out are taken away.
std::optional<answer> constraint_fencing::keep_out(const view& seen, const participants& who,
                                                   answer code) {
    cib::permitted_places where;
    if (seen.constraint) {
        for (const cib::permitted_place& each : seen.constraint->places) {
            const cib::peer_constraint alone{{each}, {}, {}};
            if (std::none_of(who.out.begin(), who.out.end(), [&](const std::string& node) {
                    return permits(seen.cluster, alone, node);
                })) {
                where.insert(each);
            }
        }
    } else {
        where = places_of(seen.cluster, who.in);
    }
    if (!permits(seen.cluster, {where, {}, {}}, who.self)) {
        ports_.say(true, fmt::format("attribute {} does not tell this node from the one that is to "
                                     "be left out",
                                     settings_.attribute));
        return answer::broken;
    }
    switch (place(seen, where, who.self)) {
    case step::done:
        // The loss of the link is noticed before that of quorum, with which the change may have
        // reached nobody.
        if (!ports_.has_quorum()) {
            ports_.say(true, "quorum was lost while the constraint was placed: it may be unknown "
                             "to the others");
            return answer::broken;
        }
        return code;
    case step::outdated:
        return std::nullopt;
    case step::failed:
        break;
    }
    return answer::broken;
}

// Until it is known what has become of the peers, as far as there is time for that.
bool constraint_fencing::settle(view& seen, const participants& who, circumstances& all) {
    for (;;) {
        const bool open = is_open(seen, who, all);
        const auto limit = open ? milliseconds(settings_.timeout)
                                : milliseconds(all.all_reachable ? settings_.network_hiccup
                                                                 : std::chrono::seconds(0));
        if (ports_.elapsed() >= limit) {
            all.all_reachable &= !open;
            all.all_off &= !open;
            return true;
        }
        ports_.wait(look_again_after);
        if (!open && ports_.look_at_disks().peers_up_to_date) {
            return true;
        }
        auto now_is = look();
        if (!now_is) {
            return false;
        }
        seen = *std::move(now_is);
    }
}

bool constraint_fencing::is_open(const view& seen, const participants& who, circumstances& all) {
    // With nobody named, whoever it is gets the time to be turned off.
    bool open = who.out.empty();
    all.all_reachable = all.all_off = !open;
    for (const std::string& each : who.out) {
        const peer_is now_is = condition_of(seen.cluster, each, settings_.pretend_unseen);
        open |= now_is == peer_is::awaited || (now_is == peer_is::online && !ports_.answers(each));
        all.all_reachable &= now_is == peer_is::online;
        all.all_off &= now_is == peer_is::off;
    }
    return open;
}

// --- and back ---

int constraint_fencing::unfence() {
    do {
        const auto seen = look();
        if (!seen) {
            return 1;
        }
        if (const auto code = unfence_once(*seen)) {
            return *code;
        }
    } while (may_try_again());
    return 1;
}

// The disks are looked at after the constraint was read: a loss of the link that comes later is
// followed by a change of the constraint, and this one is void.
std::optional<int> constraint_fencing::unfence_once(const view& seen) {
    const auto leave = [&](const std::string& why) {
        if (!settings_.quiet) {
            ports_.say(false, why);
        }
        return 0;
    };
    if (!seen.constraint) {
        return leave(fmt::format("there is no constraint {}", seen.name.id()));
    }
    const auto who = read_participants(environment_, settings_.host_name, seen.cluster);
    if (!who) {
        ports_.say(true, who.error().text());
        return 1;
    }
    if (settings_.only_own && !permits(seen.cluster, *seen.constraint, who->self)) {
        return leave(fmt::format("constraint {} is another node's, and stays", seen.name.id()));
    }
    const disks here = ports_.look_at_disks();
    if (here.up_to_date && here.peers_up_to_date) {
        return remove(seen);
    }
    const auto where = places_of(seen.cluster, who->in);
    // DRBD 9: one of several peers is in sync again.
    const bool is_more = who->in.size() > 1 && where != seen.constraint->places;
    if (!is_more || !has_quorum(seen)) {
        return leave(
            fmt::format("constraint {} stays: not all disks are UpToDate", seen.name.id()));
    }
    const step done = place(seen, where, who->self);
    return done == step::outdated ? std::nullopt : std::optional(done == step::done ? 0 : 1);
}

std::optional<int> constraint_fencing::remove(const view& seen) {
    switch (apply(cib::patch_to_remove(seen.cluster, seen.name))) {
    case step::done:
        ports_.say(false,
                   fmt::format("constraint {} is removed: all disks are UpToDate", seen.name.id()));
        return 0;
    case step::outdated:
        return std::nullopt;
    case step::failed:
        break;
    }
    return 1;
}

// --- as lockstepd has it ---

bool constraint_fencing::is_as(const cib::configuration& cluster,
                               const std::optional<cib::generation>& record,
                               const std::set<std::string>& current) const {
    const auto name = name_in(cluster);
    if (!name || !cluster.has_quorum) {
        return true; // it is no resource of Pacemaker's, or not the time to tell it
    }
    const auto there = cib::find_constraint(cluster, *name);
    if (!there) {
        return true; // it is a person's
    }
    if (!*there) {
        return !record || current.empty();
    }
    return record && (*record < (*there)->at || (*there)->places == places_of(cluster, current));
}

int constraint_fencing::keep(const std::set<std::string>& current, const cib::generation& at) {
    do {
        const auto seen = look();
        if (!seen) {
            return 1;
        }
        if (is_as(seen->cluster, at, current)) {
            return 0;
        }
        const cib::peer_constraint next{places_of(seen->cluster, current), settings_.host_name, at};
        const step done =
            apply(current.empty() ? cib::patch_to_remove(seen->cluster, seen->name)
                                  : cib::patch_to_place(seen->cluster, seen->name, next));
        if (done == step::done) {
            ports_.say(false, current.empty()
                                  ? fmt::format("constraint {} is removed", seen->name.id())
                                  : fmt::format("constraint {} is placed: only {} may be promoted",
                                                seen->name.id(), fmt::join(current, " ")));
        }
        if (done != step::outdated) {
            return done == step::done ? 0 : 1;
        }
    } while (may_try_again());
    return 1;
}

} // namespace lockstep::fence_handlers
