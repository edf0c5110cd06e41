// What daemons tell each other, all of it to the whole group.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "daemon/arbiter/change.hpp"
#include "daemon/arbiter/record.hpp"
#include "daemon/arbiter/trouble.hpp"

namespace lockstep::arbiter {

// First in every configuration. A message that was sent in an earlier one may be delivered in this
// one; whoever knows the numbers of all members knows that they have come that far.
// Read by daemons of every version: its layout never changes.
struct present {
    std::uint64_t nonce = 0;
    std::uint8_t newest = 0; // format that the sender knows; the group uses the lowest of these
};

// All that the sender has, to the members that have these numbers.
struct hello {
    node_map<std::uint64_t> nonces;
    ledger_state state;
    node_set excused;
    bool steady = false; // was in a view since it was started
    // See quorum_device.hpp.
    bool offers_device = false;
    bool claims_fencing = false;
};

// The sender has it on disk that it takes nothing of a lower view.
struct promised {
    std::uint64_t view = 0;
};

// The sender has this version of a record on disk. `cluster` or the name of a resource.
struct acknowledged {
    struct entry {
        bool cluster = false;
        std::string resource;
        std::uint64_t counter = 0;
        std::uint64_t lineage = 0;
    };
    std::uint64_t view = 0;
    std::vector<entry> records;
};

// The sender, who had lost its state, has it again on disk, and votes.
struct votes_again {
    std::uint64_t view = 0;
};

// `node` is known to be off: its votes count for nobody while it is away.
struct excuse {
    node_id node = 0;
};

// First asked for, by any member. The first member of the view then orders it, or refuses it: one
// proposal at most upon each version. Whoever parts from the others may miss a message and get a
// later one; without that he could accept another change than they did, as the same version.
struct proposal {
    enum class stage : std::uint8_t { asked, ordered, refused };

    version base; // of the record: void if it has another one by then
    bool cluster = false;
    std::string resource;
    change what;
    stage is = stage::asked;
    node_id proposer = 0; // once it is ordered or refused
};

// The sender is primary, has lost its link to the peer, and asks for the peer's disk to be
// outdated; `at`: the record upon which it asks.
struct outdate_request {
    std::string resource;
    version at;
};
// It is; or it can't be, as that of a disk that has failed. Then nobody waits for it.
struct outdate_answer {
    std::string resource;
    version at;
    bool done = true;
};

// What the sender's lockstep.conf says about the place of a resource. The rules travel with the
// reports, so that all daemons compute the same placement even while their files differ.
struct placement_rules {
    bool is_automatic = false; // else it moves only on request
    bool moves_back = false;
    bool is_spread = false;
    std::vector<std::string> with{};
    std::vector<std::string> apart{};
    std::vector<std::string> after{};

    // The decision about the resource may depend on other resources.
    bool are_joint() const {
        return is_spread || !with.empty() || !apart.empty() || !after.empty();
    }

    friend bool operator==(const placement_rules&, const placement_rules&) = default;
};

// How a resource is on the sender's node, and whether it could run there: for the placement, and
// for whoever looks at the whole cluster.
struct report {
    enum class service_state : std::uint8_t { none, stopped, starting, running, stopping, failed };
    struct entry {
        std::string resource;
        bool running = false; // its engine; then as engine_facts
        bool primary = false;
        bool up_to_date = false;
        bool connected = false;
        bool able = false;      // to be primary and run the services, as far as this node knows
        std::uint32_t rank = 0; // the node with the lowest is the best place
        service_state services = service_state::none;
        lockstep::arbiter::trouble trouble; // why it is not able, or else a warning
        bool is_pinned = false; // the sender has cancelled a move, and keeps the resource
        placement_rules rules{};
        // The number of the failure after which the sender waits for its next attempt; 0: none.
        std::uint32_t pause = 0;

        friend bool operator==(const entry&, const entry&) = default;
    };
    bool is_all = false; // else of those that are not named nothing has changed
    std::vector<entry> resources;
};

using message = std::variant<present, hello, promised, acknowledged, votes_again, excuse, proposal,
                             outdate_request, outdate_answer, report>;

} // namespace lockstep::arbiter
