// From two connected sockets to an agreed state: features, authentication, settings, then for each
// volume sizes, generations and states, and the decision who syncs from whom.
//
//     phase        what arrives moves it on               what is sent on entering
//     idle         (link established)                     CONNECTION_FEATURES
//     features     CONNECTION_FEATURES                    AUTH_CHALLENGE, or as parameters
//     challenge    AUTH_CHALLENGE (answered)              -
//     response     AUTH_RESPONSE (checked)                -
//     parameters   PROTOCOL; per volume SYNC_PARAM,       PROTOCOL; per volume SYNC_PARAM, SIZES,
//                  SIZES, UUIDS, STATE                    UUIDS, STATE
//
// Nodes with numbers have the phase `proposal` before `parameters`: see connect_commit.hpp.
// Anything else before `parameters` drops the connection.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/replica/pair/two_phase_commit.hpp"
#include "kernel/replica/timers.hpp"
#include "kernel/state/handshake.hpp"
#include "kernel/state/numbered_handshake.hpp"
#include "kernel/state/peer_state.hpp"
#include "kernel/wire/payloads.hpp"

namespace lockstep::replica {

class machinery;
class peer;
struct peer_volume;

class handshake {
public:
    explicit handshake(peer& with);

    void link_established(bool resolve_conflicts);
    void stop();

    void features_received(const wire::connection_features& features, const_byte_span payload);
    void challenge_received(const wire::auth_challenge& challenge);
    void response_received(const wire::auth_response& response);
    void unexpected(wire::command code);
    // What to add to the news that the connection is gone; empty once it stood.
    std::string_view where_it_ended() const;

    void protocol_received(const wire::connection_settings& settings);
    void protocol_update_received(const wire::connection_settings& settings);
    void sync_settings_received(peer_volume& target, const wire::sync_settings& settings);
    void uuids_received(peer_volume& target, const wire::uuids& uuids);
    void state_received(peer_volume& target, const wire::state_word& word);

    bool before_parameters() const { return phase_ != phase::parameters; }
    // Our STATE is out and the peer's has not come: role and disk must not change. A volume that
    // the peer does not have keeps nothing waiting.
    bool state_sent() const;
    // Some volume is still to be compared: its STATE is out, or waits for what comes before.
    bool comparing() const;
    // Runs `action` when no such STATE is out (any more), or when the peer lets us wait too long.
    void when_over(std::function<void()> action);
    void settle();
    std::string_view integrity_algorithm() const { return integrity_; }
    bool peer_compares_security() const;
    bool peer_is_lockstep() const { return peer_is_lockstep_; }
    // Our disk says so, and the peer knows what to make of it.
    bool tells_of_unbroken_sync(const peer_volume& target) const;
    // Likewise. For a disk that is attached after the two have met.
    bool tells_of_staying(const peer_volume& target) const;

    void set_discard_my_data(bool value) { discard_my_data_ = value; }
    bool discard_my_data() const { return discard_my_data_; }
    void set_tentative(bool value) { tentative_ = value; }

    // Tells the peer of changed settings on a live connection.
    void send_protocol(wire::command code);
    void send_sync_settings(peer_volume& target);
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
    // The peer's next packet waits for our superblock.
    void read_on_when_stored(peer_volume& target);

    // --- for the two-phase commit by which nodes with numbers connect ---
    bool awaits_proposal() const { return phase_ == phase::proposal; }
    void enter_parameters(const std::function<void()>& before_volumes = {});
    // What state_received() would come to. It ends the connection unless that is yes.
    vote vote_on(const peer_volume& target, const wire::state_word& word) const;
    bool is_dry_run() const { return tentative_ || peer_tentative_; }
    instant patience() const;

private:
    enum class phase : std::uint8_t { idle, features, challenge, response, proposal, parameters };

    void let_waiting_go();
    bool authenticates() const { return phase_ == phase::challenge || phase_ == phase::response; }
    void authenticated();
    void meet_in_mesh();
    void meet_in_mixed_mesh();
    void store_before_generation(peer_volume& target);
    bool needs_generation_for_marks(const peer_volume& target) const;
    void note_missing(const state::volume_state& reported);
    bool peer_was_restarted(const peer_volume& target) const;
    bool settings_fit(const wire::connection_settings& settings);
    void adopt_settings(const wire::connection_settings& settings);
    state::peer_state_facts facts_of(const peer_volume& target, const wire::state_word& word) const;
    state::handshake_input input_of(const peer_volume& target,
                                    const state::peer_state_facts& facts) const;
    // By the table of the language that is spoken.
    state::numbered_decision decision_on(const peer_volume& target,
                                         const state::handshake_input& input) const;
    bool presents_other_data(const peer_volume& target, const state::volume_state& reported) const;
    bool decide(peer_volume& target, const state::peer_state_facts& facts, bool& take_over,
                state::connection& next);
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
    phase phase_ = phase::idle;
    timer deadline_;
    timer waiting_deadline_;
    std::vector<std::function<void()>> waiting_;
    wire::auth_challenge own_challenge_;
    std::string integrity_;
    std::optional<wire::connection_settings> early_settings_; // came before the proposal
    bool peer_is_lockstep_ = false;
    std::uint64_t peer_incarnation_ = 0; // of its engine; 0: not known
    std::uint64_t peer_lease_ms_ = 0;
    std::uint64_t peer_rules_ = 0;                             // as CONNECTION_FEATURES has them
    static constexpr std::uint64_t rule_never_synced = 256;    // handshake_input::device_bits
    static constexpr std::uint64_t rule_unchanged_side = 1024; // and unchanged_side_yields
    static constexpr std::uint64_t rule_stayed_disk = 8;       // wire::uuid_flag::stayed
    static constexpr std::uint64_t rule_unbroken_sync = 4;     // replica_record::sync_is_unbroken
    static constexpr std::uint64_t rule_survivor_counts = 1;   // handshake_input::survivor_counts
    static constexpr std::uint64_t has_stayed = 2;             // replica_record::has_stayed
    bool told_stayed_ = false;                                 // the same, of ours
    bool peer_discards_ = false;
    std::uint64_t demoted_in_link_ = ~std::uint64_t{0}; // the link whose handshake demoted us
    bool peer_tentative_ = false;
    bool discard_my_data_ = false;
    bool tentative_ = false;
    bool asked_for_secret_ = false; // and we have none
};

} // namespace lockstep::replica
