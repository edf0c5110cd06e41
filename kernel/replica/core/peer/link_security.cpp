#include "kernel/replica/core/peer/link_security.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/integrity/digests.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

link_security::settings::settings(const options::net_options& net)
    : uses_tls(net.tls), peer_name(net.tls ? net.peer_name : ""),
      secret(net.cram_hmac_alg.empty() ? "" : net.cram_hmac_alg + ' ' + net.shared_secret) {}

// The key differs from that of the authentication, so a fingerprint answers no challenge.
std::uint64_t link_security::settings::fingerprint(std::uint64_t salt) const {
    std::array<std::byte, sizeof salt> message{};
    store_big(message.data(), salt);
    return load_big<std::uint64_t>(hmac_of("sha256", "notice " + secret, message).bytes.data());
}

void link_security::link_established() {
    in_use_ = settings(peer_.net);
    of_peer_.reset();
}

void link_security::options_changed(const options::net_options& before) {
    const settings wanted(peer_.net);
    if (wanted == settings(before)) {
        return;
    }
    if (!peer_.link.up) {
        if (peer_.common.connection == connection::wf_connection) {
            peer_.sockets.close_link();
            peer_.sockets.open_link(peer_.net);
        }
    } else if (peer_.handshake.before_parameters()) {
        peer_.reconnect("the security settings changed during the handshake");
    } else if (peer_.handshake.peer_knows(rule_compares_security)) {
        const std::uint64_t salt = peer_.context.world.random_number();
        peer_.link.send(channel::data, 0, wire::command::security_notice,
                        wire::security_notice{wanted.uses_tls, salt, wanted.fingerprint(salt)});
    }
}

void link_security::received(const wire::security_notice& notice) {
    of_peer_ = notice;
    if (const std::string text = warning(); !text.empty()) {
        peer_.log(log_level::warning, text);
    }
    peer_.context.world.changed();
}

bool link_security::is_encrypted() const {
    return peer_.link.up && in_use_.uses_tls;
}

std::string link_security::warning() const {
    const settings wanted(peer_.net);
    if (!peer_.link.up || (wanted == in_use_ && !of_peer_)) {
        return {};
    }
    constexpr std::string_view reconnect =
        "run drbdadm disconnect and drbdadm connect on one Secondary at a time.";
    if (!peer_.handshake.peer_knows(rule_compares_security)) {
        return fmt::format("The new tls or shared-secret setting is not in use yet, and this peer "
                           "can't check it. After adjusting all nodes, {}",
                           reconnect);
    }
    const auto theirs =
        of_peer_.value_or(wire::security_notice{in_use_.uses_tls, 0, in_use_.fingerprint(0)});
    if (theirs.uses_tls != wanted.uses_tls ||
        theirs.fingerprint != wanted.fingerprint(theirs.salt)) {
        return fmt::format("The next connection would fail, because the peer has another {}. Set "
                           "the same on all nodes, and run drbdadm adjust on each.",
                           theirs.uses_tls != wanted.uses_tls ? "tls setting"
                                                              : "shared-secret or cram-hmac-alg");
    }
    if (wanted.uses_tls && !in_use_.uses_tls) {
        return fmt::format("The connection is not encrypted yet. To start TLS, {}", reconnect);
    }
    return {};
}

} // namespace lockstep::replica
