// The second half of a pair's handshake. For each volume the nodes exchange SYNC_PARAM, SIZES,
// UUIDS and STATE, and decide which one is the sync source.
#pragma once

#include <functional>
#include <vector>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/replica/core/peer/vote.hpp"
#include "kernel/state/handshake.hpp"
#include "kernel/state/numbered_handshake.hpp"
#include "kernel/state/peer_state.hpp"

namespace lockstep::replica {

class volume_handshake {
public:
    explicit volume_handshake(peer& with);

    void uuids_received(peer_volume& target, const wire::uuids& uuids);
    void state_received(peer_volume& target, const wire::state_word& word);
    // Our STATE is out and the peer's has not come: role and disk must not change. A volume that
    // the peer does not have keeps nothing waiting.
    bool state_sent() const;
    // Some volume is still to be compared: its STATE is out, or waits for what comes before.
    bool comparing() const;
    // Runs `action` when no such STATE is out (any more), or when the peer lets us wait too long.
    void when_over(std::function<void()> action);
    void settle();
    // Our disk says so, and the peer knows what to make of it.
    bool tells_of_unbroken_sync(const peer_volume& target) const;
    // Likewise. For a disk that is attached after the two have met.
    bool tells_of_staying(const peer_volume& target) const;
    // Everything that the peer has to know of one volume.
    void send_volume(peer_volume& target);
    // The same for one that is new in a connection that stands: the peer may not have it yet.
    void send_added(peer_volume& target);
    // The peer speaks of the volume. What it ignored, because it did not have it, it hears now.
    void peer_has(peer_volume& target);
    // The peer takes its volume, which has no disk any more, out of the resource.
    void peer_removes(peer_volume& target);
    // UUIDS and STATE: with SIZES, or when the peer's SIZES have been taken.
    void send_generation(peer_volume& target);
    void peer_was_heard(peer_volume& target);
    // Volumes that the peer has not mentioned count as missing there. False: there is none.
    bool give_up_unmentioned();
    void enter_parameters(const std::function<void()>& before_volumes = {});
    // What state_received() would come to. It ends the connection unless that is yes.
    vote vote_on(const peer_volume& target, const wire::state_word& word) const;

private:
    void let_waiting_go();
    void store_before_generation(peer_volume& target);
    bool needs_generation_for_marks(const peer_volume& target) const;
    void note_missing(const state::volume_state& reported);
    bool peer_was_restarted(const peer_volume& target) const;
    state::peer_state_facts facts_of(const peer_volume& target, const wire::state_word& word) const;
    state::handshake_input input_of(const peer_volume& target,
                                    const state::peer_state_facts& facts) const;
    // By the table of the language that is spoken.
    state::numbered_decision decision_on(const peer_volume& target,
                                         const state::handshake_input& input) const;
    bool presents_other_data(const peer_volume& target, const state::volume_state& reported) const;
    void decide(peer_volume& target, const state::peer_state_facts& facts,
                state::peer_state_view view);
    void mark_all(peer_volume& target, const state::peer_state_facts& facts,
                  state::connection decided);
    bool demote_victim();
    void call_handlers(peer_volume& target, const state::handshake_decision& decision);
    void follow_generation(peer_volume& target, const wire::uuids& uuids);
    void take_missed_start(peer_volume& target);
    void skip_initial_sync(peer_volume& target, const wire::uuids& uuids);
    bool has_all_that_was_sent(const peer_volume& target) const;
    void finish_state(peer_volume& target, const state::peer_state_facts& facts,
                      const state::peer_state_view& view, state::connection next);

    peer& peer_;
    machinery& all_;
    timer waiting_deadline_;
    std::vector<std::function<void()>> waiting_;
    std::uint64_t demoted_in_link_ = ~std::uint64_t{0}; // the link whose handshake demoted us
};

} // namespace lockstep::replica
