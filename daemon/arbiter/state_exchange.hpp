// The first step from a configuration to a view: the members tell each other what they have stored.
// Each announces a nonce, and then sends its state with the nonces of all, so that a state from an
// earlier exchange is recognised. All members draw the same conclusions from it. Sans I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/quorum_device.hpp"
#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

// The state is of that cluster, or of none yet.
bool belongs(const ledger_state& state, std::uint64_t incarnation);

// What the members have of one cluster.
struct merged_states {
    ledger_state best; // the highest version of each record
    node_set voters;   // see electorate
    node_set steady;
    std::vector<std::string> conflicts; // resources with two different records of one version
    node_set restored;                  // see restored_state.hpp
    std::set<std::string> shrunk;       // resources whose in-sync sets have lost a restored node
};

class state_exchange {
public:
    // `nonce`: random.
    state_exchange(node_id self, std::uint64_t nonce) : self_(self), nonce_(nonce) {}

    void configured(const node_set& members);
    void alone() { members_.clear(); }
    // Broadcasting the result makes all members tell their states again.
    present announce();
    void forget_states() { told_.clear(); }
    // False: the announcement is known already.
    bool take(node_id from, const present& what);
    // True: the states of all members are known now.
    bool take(node_id from, const hello& what);

    const node_set& members() const { return members_; }
    const node_map<std::uint64_t>& nonces() const { return nonces_; }
    bool is_own_announcement_pending() const { return nonces_.at(self_) != nonce_; }
    bool have_all_announced() const;

    // --- formats: see ledger.hpp ---

    std::uint8_t format() const;
    bool knows_format() const { return !members_.empty() && formats_.size() == members_.size(); }
    node_set members_older_than(std::uint8_t format) const;

    // --- what the members have told ---

    const ledger_state& state_of(node_id member) const { return told_.at(member).state; }
    std::uint64_t newest_view() const;
    node_set excused() const; // absent nodes that are off for certain
    std::set<std::uint64_t> clusters() const;
    merged_states merged(std::uint64_t incarnation) const;
    quorum_device::terms device_terms() const;

private:
    void find_restored(std::uint64_t incarnation, merged_states& into) const;

    const node_id self_;
    node_set members_;
    std::uint64_t nonce_;
    node_map<std::uint64_t> nonces_;
    node_map<std::uint8_t> formats_; // the newest that each member knows
    std::map<node_id, hello> told_;
};

} // namespace lockstep::arbiter
