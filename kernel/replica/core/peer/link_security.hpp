// Changes of `tls`, `cram-hmac-alg` and `shared-secret` on an established connection. They apply
// from the next connection on, because a reconnect could cost a Primary its quorum. Lockstep nodes
// compare the new settings at once, so that a mistake does not wait for the next outage.
#pragma once

#include <optional>
#include <string>

#include "kernel/options/options.hpp"
#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/integrity_payloads.hpp"

namespace lockstep::replica {

class link_security {
public:
    explicit link_security(peer& of) : peer_(of) {}

    void link_established();
    void options_changed(const options::net_options& before);
    void received(const wire::security_notice& notice);

    bool is_encrypted() const;
    // What an administrator must still do, as sentences. Empty: nothing.
    std::string warning() const;

private:
    struct settings {
        settings() = default;
        explicit settings(const options::net_options& net);
        bool operator==(const settings&) const = default;
        std::uint64_t fingerprint(std::uint64_t salt) const;

        bool uses_tls = false;
        std::string peer_name;
        std::string secret; // with its algorithm; empty without authentication
    };

    peer& peer_;
    settings in_use_;
    std::optional<wire::security_notice> of_peer_; // none: the peer still has `in_use_`
};

} // namespace lockstep::replica
