#include "daemon/arbiter/state_exchange.hpp"

#include <algorithm>

#include "daemon/arbiter/codec.hpp"
#include "daemon/arbiter/restored_state.hpp"

namespace lockstep::arbiter {

namespace {

// The higher version of a record. Two of one version are the same, or something is broken.
template <class Record>
bool replaces(const Record& other, const Record& best) {
    return other.incarnation != 0 && (best.incarnation == 0 || best.at < other.at);
}

} // namespace

bool belongs(const ledger_state& state, std::uint64_t incarnation) {
    return state.cluster.incarnation == incarnation || state.cluster.incarnation == 0;
}

void state_exchange::configured(const node_set& members) {
    members_ = members;
    nonces_.clear();
    formats_.clear();
}

present state_exchange::announce() {
    return {++nonce_, codec_format};
}

bool state_exchange::take(node_id from, const present& what) {
    const auto known = nonces_.find(from);
    if (known != nonces_.end() && known->second == what.nonce) {
        return false;
    }
    nonces_[from] = what.nonce;
    formats_[from] = what.newest;
    return true;
}

bool state_exchange::take(node_id from, const hello& what) {
    const auto own = nonces_.find(self_);
    if (what.nonces != nonces_ || own == nonces_.end() || own->second != nonce_) {
        return false; // of an earlier configuration
    }
    told_[from] = what;
    return told_.size() == members_.size();
}

bool state_exchange::have_all_announced() const {
    return nonces_.size() == members_.size() && !is_own_announcement_pending();
}

std::uint8_t state_exchange::format() const {
    if (!knows_format()) {
        return codec_format_oldest;
    }
    std::uint8_t lowest = codec_format;
    for (const auto& [node, newest] : formats_) {
        lowest = std::min(lowest, newest);
    }
    return lowest;
}

node_set state_exchange::members_older_than(std::uint8_t format) const {
    node_set older;
    for (const auto& [node, newest] : formats_) {
        if (newest < format) {
            older.insert(node);
        }
    }
    return older;
}

std::uint64_t state_exchange::newest_view() const {
    std::uint64_t newest = 0;
    for (const auto& [node, told] : told_) {
        newest = std::max(newest, told.state.promised);
    }
    return newest;
}

// A node that was off may have come back since. Only the members of the newest view would know.
node_set state_exchange::excused() const {
    const std::uint64_t newest = newest_view();
    node_set found;
    for (const auto& [node, told] : told_) {
        if (told.state.promised == newest) {
            found.insert(told.excused.begin(), told.excused.end());
        }
    }
    for (const node_id each : members_) {
        found.erase(each);
    }
    return found;
}

std::set<std::uint64_t> state_exchange::clusters() const {
    std::set<std::uint64_t> found;
    for (const auto& [node, told] : told_) {
        if (told.state.cluster.incarnation != 0) {
            found.insert(told.state.cluster.incarnation);
        }
    }
    return found;
}

// Beside an older daemon no member has sent positions, so all members still judge alike.
void state_exchange::find_restored(std::uint64_t incarnation, merged_states& into) const {
    for (const auto& [node, told] : told_) {
        if (told.state.cluster.incarnation == incarnation) {
            merge_positions(into.best.seen, told.state.seen);
        }
    }
    for (const auto& [node, seen] : into.best.seen) {
        const auto told = told_.find(node);
        if (told != told_.end() && told->second.state.cluster.incarnation == incarnation &&
            position_of(told->second.state) < seen) {
            into.restored.insert(node);
        }
    }
}

merged_states state_exchange::merged(std::uint64_t incarnation) const {
    merged_states made;
    find_restored(incarnation, made);
    // A restored node may have written higher versions with a right that had ended.
    const bool has_other_source = std::ranges::any_of(told_, [&](const auto& each) {
        return each.second.state.cluster.incarnation == incarnation &&
               !made.restored.contains(each.first);
    });
    for (const auto& [node, told] : told_) {
        const bool is_restored = made.restored.contains(node);
        if (!belongs(told.state, incarnation) || (is_restored && has_other_source)) {
            continue;
        }
        if (told.state.votes && !is_restored) {
            made.voters.insert(node);
        }
        if (told.steady) {
            made.steady.insert(node);
        }
        if (replaces(told.state.cluster, made.best.cluster)) {
            made.best.cluster = told.state.cluster;
        }
        for (const auto& [name, record] : told.state.resources) {
            resource_record& best = made.best.resources[name];
            if (record.at == best.at && record.lineage != best.lineage) {
                made.conflicts.push_back(name);
            }
            if (replaces(record, best)) {
                best = record;
            }
        }
    }
    made.shrunk = leave_all_sets(made.best, made.restored);
    return made;
}

quorum_device::terms state_exchange::device_terms() const {
    quorum_device::terms made{told_.size() == 2};
    for (const auto& [node, told] : told_) {
        made.both_offer &= told.offers_device;
        (node == self_ ? made.has_claimed_fencing : made.other_claims_fencing) |=
            told.claims_fencing;
    }
    return made;
}

} // namespace lockstep::arbiter
