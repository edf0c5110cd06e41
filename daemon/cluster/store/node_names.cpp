#include "daemon/cluster/store/node_names.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace lockstep::daemon {

namespace {

const named_node* with_id(const node_names& all, arbiter::node_id id) {
    const auto found = std::ranges::find(all.nodes, id, &named_node::id);
    return found != all.nodes.end() ? &*found : nullptr;
}

const named_node* with_text(const node_names& all, std::string named_node::*field,
                            const std::string& text) {
    const auto found = std::ranges::find(all.nodes, text, field);
    return !text.empty() && found != all.nodes.end() ? &*found : nullptr;
}

// An address does not identify a node whose new name was that of another one.
const named_node* successor_of(const named_node& node, const node_names& stored,
                               const node_names& current) {
    if (const named_node* const same = with_text(current, &named_node::name, node.name)) {
        return same;
    }
    const named_node* const renamed = with_text(current, &named_node::address, node.address);
    return renamed != nullptr && with_text(stored, &named_node::name, renamed->name) == nullptr
               ? renamed
               : nullptr;
}

const std::string& label_of(const named_node& node) {
    return node.name.empty() ? node.address : node.name;
}

// A preference for the wrong node endangers no data, and outlasts the removal of a node.
bool is_referenced(arbiter::node_id id, const arbiter::ledger_state& state) {
    return state.cluster.nodes.contains(id) || state.cluster.before.contains(id) ||
           std::ranges::any_of(state.resources, [id](const auto& each) {
               const arbiter::resource_record& record = each.second;
               return !record.removed && (record.primary == id || record.in_sync.contains(id));
           });
}

std::optional<error> find_other_owner(const node_names& stored, const node_names& current,
                                      const std::string& directory) {
    const named_node* const owner = with_id(stored, stored.self);
    const named_node* const self = with_id(current, current.self);
    if (owner == nullptr || self == nullptr) {
        return std::nullopt;
    }
    const bool is_other_cluster = stored.cluster != current.cluster &&
                                  (owner->name != self->name || owner->address != self->address);
    if (!is_other_cluster && successor_of(*owner, stored, current) == self) {
        return std::nullopt;
    }
    return error{
        fmt::format("the state in {} belongs to {} of cluster {}, but this is {} of cluster {}",
                    directory, label_of(*owner), stored.cluster, label_of(*self), current.cluster),
        {},
        fmt::format("If it was copied, delete all files in {0} and restart lockstepd. If only "
                    "names and addresses have changed, delete just {0}/nodes and restart lockstepd",
                    directory)};
}

} // namespace

std::optional<error> find_id_conflict(const node_names& stored, const node_names& current,
                                      const arbiter::ledger_state& state,
                                      const std::string& state_directory) {
    if (state.cluster.incarnation == 0) {
        return std::nullopt;
    }
    if (auto other = find_other_owner(stored, current, state_directory)) {
        return other;
    }
    std::vector<std::string> changes;
    for (const named_node& each : stored.nodes) {
        if (each.id != stored.self && !is_referenced(each.id, state)) {
            continue;
        }
        const named_node* const successor = successor_of(each, stored, current);
        const named_node* const holder = with_id(current, each.id);
        if (successor != nullptr && successor->id != each.id) {
            changes.push_back(
                fmt::format("{} had id {} and now has {}", label_of(each), each.id, successor->id));
        } else if (successor == nullptr && holder != nullptr) {
            changes.push_back(fmt::format("id {} belonged to {} and now belongs to {}", each.id,
                                          label_of(each), label_of(*holder)));
        }
    }
    if (changes.empty()) {
        return std::nullopt;
    }
    return error{
        fmt::format("the node ids in corosync.conf differ from those of the state in {}: {}",
                    state_directory, fmt::join(changes, "; ")),
        {},
        "Restore the previous ids in corosync.conf on all nodes, and restart corosync. To "
        "keep the new ones, see \"Changes of corosync.conf\" in lockstepd(8)"};
}

node_names names_to_store(const node_names& stored, node_names current,
                          const arbiter::ledger_state& state) {
    for (const named_node& each : stored.nodes) {
        if (with_id(current, each.id) == nullptr && is_referenced(each.id, state)) {
            current.nodes.push_back(each);
        }
    }
    return current;
}

std::string encode_node_names(const node_names& names) {
    auto nodes = nlohmann::json::array();
    for (const named_node& each : names.nodes) {
        nodes.push_back({{"id", each.id}, {"name", each.name}, {"address", each.address}});
    }
    return nlohmann::json{{"cluster", names.cluster}, {"self", names.self}, {"nodes", nodes}}.dump(
        -1, ' ', false, nlohmann::json::error_handler_t::replace);
}

result<node_names> parse_node_names(std::string_view text) {
    if (text.size() > node_names_bytes_max) {
        return fail("the list of nodes is longer than 256 KiB");
    }
    try {
        const auto id_of = [](const nlohmann::json& number) {
            return static_cast<arbiter::node_id>(number.get_ref<const std::uint64_t&>());
        };
        const auto read = nlohmann::json::parse(text);
        node_names names{read.at("cluster").get<std::string>(), id_of(read.at("self")), {}};
        for (const nlohmann::json& each : read.at("nodes")) {
            names.nodes.push_back({id_of(each.at("id")), each.at("name").get<std::string>(),
                                   each.at("address").get<std::string>()});
        }
        return names;
    } catch (const nlohmann::json::exception&) {
        return fail("the file is not a list of nodes");
    }
}

} // namespace lockstep::daemon
