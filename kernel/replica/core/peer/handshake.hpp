// From two connected sockets to agreed settings. The control plane then compares the volumes.
//
//     phase        what arrives moves it on               what is sent on entering
//     idle         (link established)                     CONNECTION_FEATURES
//     features     CONNECTION_FEATURES                    AUTH_CHALLENGE, or as parameters
//     challenge    AUTH_CHALLENGE (answered)              -
//     response     AUTH_RESPONSE (checked)                -
//     parameters   PROTOCOL                               PROTOCOL
//
// Nodes with numbers have the phase `proposal` before `parameters`: see connect_commit.hpp.
// Anything else before `parameters` drops the connection.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/peer/offer.hpp"

namespace lockstep::replica {

enum class handshake_phase : std::uint8_t {
    idle,
    features,
    challenge,
    response,
    proposal,
    parameters
};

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

    bool before_parameters() const { return phase_ != phase::parameters; }
    std::string_view integrity_algorithm() const { return integrity_; }
    // For the capabilities that add integrity packets.
    bool peer_knows(std::uint64_t rule) const;
    bool peer_is_lockstep() const { return lockstep_.has_value(); }
    // The last PROTOCOL or PROTOCOL_UPDATE in each direction.
    options::protocol sent_protocol() const { return sent_protocol_; }
    options::protocol received_protocol() const { return received_protocol_; }

    void set_discard_my_data(bool value) { discard_my_data_ = value; }
    bool discard_my_data() const { return discard_my_data_; }
    void set_tentative(bool value) { tentative_ = value; }
    bool is_tentative() const { return tentative_; }

    // Tells the peer of changed settings on a live connection.
    void send_protocol(wire::command code);
    void send_sync_settings(peer_volume& target);
    // The peer's next packet waits for our superblock.
    void read_on_when_stored(peer_volume& target);

    // --- for the control plane, once the peer is authenticated ---

    void enter(handshake_phase next);
    // Starts the keepalive and sends PROTOCOL.
    void exchange_settings();
    void cancel_deadline() { deadline_.cancel(); }
    std::uint64_t own_rules() const { return own_rules_; }
    std::uint64_t peer_rules() const { return lockstep_ ? lockstep_->rules : 0; }
    std::uint64_t peer_incarnation() const { return lockstep_ ? lockstep_->incarnation : 0; }
    bool peer_discards() const { return peer_discards_; }
    void forget_peer_discards() { peer_discards_ = false; }
    bool is_dry_run_of_peer_only() const { return peer_tentative_ && !tentative_; }
    bool awaits_proposal() const { return phase_ == phase::proposal; }
    bool is_dry_run() const { return tentative_ || peer_tentative_; }
    instant patience() const;

private:
    using phase = handshake_phase;

    bool authenticates() const { return phase_ == phase::challenge || phase_ == phase::response; }
    bool settings_fit(const wire::connection_settings& settings);
    void adopt_settings(const wire::connection_settings& settings);

    peer& peer_;
    resource_context& context_;
    phase phase_ = phase::idle;
    timer deadline_;
    wire::auth_challenge own_challenge_;
    std::string integrity_;
    options::protocol sent_protocol_ = options::protocol::c;
    options::protocol received_protocol_ = options::protocol::c;
    std::optional<wire::connection_settings> early_settings_; // came before the proposal
    std::optional<lockstep_words> lockstep_; // empty unless the peer is a Lockstep node
    std::uint64_t own_rules_ = 0;
    bool peer_discards_ = false;
    bool peer_tentative_ = false;
    bool discard_my_data_ = false;
    bool tentative_ = false;
    bool asked_for_secret_ = false; // and we have none
};

} // namespace lockstep::replica
