// TLS on both sockets of a link, as in DRBD 9.2: each socket has its own handshake after its first
// packet. Several pairs of sockets may be in their handshakes at once, so that a stalled one does
// not keep the peer out. The first pair that succeeds carries the link.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <vector>

#include "kernel/host/tls_loader.hpp"
#include "kernel/host/tls_stream.hpp"

namespace lockstep::host {

class tls_link {
public:
    struct sockets {
        std::array<owned_fd, 2> fds; // by channel
        std::array<bool, 2> is_client{};
        bool resolve_conflicts = false;
    };
    struct hooks {
        std::function<void(const std::string& cipher)> secured; // before the user is told
        // Without `is_cause` the error may be a mere consequence of one reported earlier.
        std::function<void(const error&, bool is_cause)> failed;
    };

    tls_link(event_loop& loop, tls_loader& loader, link_user& user, hooks calls);
    ~tls_link();

    // Reports unusable files before any peer connects.
    void check_files();
    void add(sockets pair, const std::string& peer_names, instant time_limit);
    void close();
    // Null unless the link is established.
    link_stream* stream(replica::channel which) const;
    // Frees what the kernel has released. True if nothing is left.
    bool sweep();

private:
    struct connection;

    void start(connection& pair, const tls::credentials& own, const std::string& peer_names);
    void handshake_done(connection& pair);
    void failed(connection& pair, const error& why);
    void lost(connection& pair, replica::channel which, int error);
    void stop(connection& pair);

    event_loop& loop_;
    tls_loader& loader_;
    link_user& user_;
    const hooks calls_;
    std::vector<std::shared_ptr<connection>> connections_; // the oldest first
    connection* established_ = nullptr;
};

} // namespace lockstep::host
