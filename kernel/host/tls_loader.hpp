// Loads the node's TLS files before each handshake, so that replaced files need no command. The
// keeper reads them, because the system disk may hang. If it is slow, or the new files are not
// usable, the last good credentials stay in use.
#pragma once

#include <functional>
#include <optional>
#include <vector>

#include "kernel/host/keeper.hpp"
#include "kernel/tls/credentials.hpp"

namespace lockstep::host {

class tls_loader : private timer {
public:
    using on_warning = std::function<void(const std::string&)>;
    using on_loaded = std::function<void(const result<tls::credentials>&)>;

    tls_loader(event_loop& loop, keeper& companion, on_warning warn);
    ~tls_loader() { loop_.clear_timer(*this); }

    // `then` is called later, within a second.
    void load(on_loaded then);

private:
    void take(const keeper_answer& answer);
    void finish();

    event_loop& loop_;
    keeper& keeper_;
    const on_warning warn_;
    std::vector<on_loaded> waiting_;
    bool is_reading_ = false;
    tls::node_files files_; // from which the credentials were made
    result<tls::credentials> credentials_ =
        fail("the certificate files can't be read in time", "TLS", "check the system disk");
    std::string warned_;
};

} // namespace lockstep::host
