#include "kernel/host/tls_link.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

namespace lockstep::host {

using replica::channel;

constexpr std::ptrdiff_t handshakes_max = 4;
// If one socket closes during the handshake, the other may still bring the alert that says why.
constexpr instant alert_awaited_for = 100 * millisecond;

struct tls_link::connection : timer {
    connection(tls_link& link, sockets pair) : timer(expired), of(link), given(std::move(pair)) {}

    static void expired(timer& self) {
        auto& own = static_cast<connection&>(self);
        own.of.stop(own);
        own.of.calls_.failed({own.is_half_closed
                                  ? "the peer closed the connection during the handshake"
                                  : "the handshake timed out",
                              "TLS", "run drbdsetup status --verbose on the peer"},
                             false);
    }

    tls_link& of;
    sockets given;
    std::array<std::unique_ptr<tls_stream>, 2> streams;
    unsigned handshakes_done = 0;
    bool is_half_closed = false;
    bool is_stopped = false;
};

tls_link::tls_link(event_loop& loop, tls_loader& loader, link_user& user, hooks calls)
    : loop_(loop), loader_(loader), user_(user), calls_(std::move(calls)) {}

tls_link::~tls_link() = default;

void tls_link::check_files() {
    loader_.load([this](const result<tls::credentials>& own) {
        if (!own) {
            calls_.failed(own.error(), true);
        }
    });
}

void tls_link::add(sockets pair, const std::string& peer_names, instant time_limit) {
    const auto runs = [](const auto& each) { return !each->is_stopped; };
    if (std::ranges::count_if(connections_, runs) == handshakes_max) {
        stop(**std::ranges::find_if(connections_, runs));
    }
    const auto added =
        connections_.emplace_back(std::make_shared<connection>(*this, std::move(pair)));
    loop_.set_timer(*added, loop_.now() + time_limit);
    loader_.load([this, added, peer_names](const result<tls::credentials>& own) {
        if (!added->is_stopped) {
            own ? start(*added, *own, peer_names) : failed(*added, own.error());
        }
    });
}

void tls_link::start(connection& pair, const tls::credentials& own, const std::string& peer_names) {
    for (std::size_t at = 0; at < pair.streams.size() && !pair.is_stopped; ++at) {
        const auto which = static_cast<channel>(at);
        pair.streams[at] = std::make_unique<tls_stream>(
            loop_, which, std::make_unique<tls::session>(own, pair.given.is_client[at], peer_names),
            tls_stream::hooks{[this, &pair] { handshake_done(pair); },
                              [this, &pair, which](const error& why) {
                                  why.code == EPIPE ? lost(pair, which, 0) : failed(pair, why);
                              },
                              [this, &pair, which](int error) { lost(pair, which, error); }});
        pair.streams[at]->start(std::move(pair.given.fds[at]));
    }
}

void tls_link::handshake_done(connection& pair) {
    if (++pair.handshakes_done < pair.streams.size() || pair.is_half_closed) {
        return;
    }
    loop_.clear_timer(pair);
    for (const auto& each : connections_) {
        if (each.get() != &pair) {
            stop(*each);
        }
    }
    established_ = &pair;
    for (const auto& each : pair.streams) {
        each->serve(user_);
    }
    calls_.secured(pair.streams[0]->session().cipher());
    user_.link_established(pair.given.resolve_conflicts);
}

// A client learns that its certificate is refused only after its own handshake is done.
void tls_link::failed(connection& pair, const error& why) {
    const bool was_established = established_ == &pair;
    stop(pair);
    calls_.failed(why, true);
    if (was_established) {
        user_.link_lost(channel::data, EPROTO);
    }
}

void tls_link::lost(connection& pair, channel which, int error) {
    if (established_ == &pair) {
        user_.link_lost(which, error);
    } else {
        pair.is_half_closed = true;
        loop_.set_timer(pair, loop_.now() + alert_awaited_for);
    }
}

void tls_link::stop(connection& pair) {
    pair.is_stopped = true;
    pair.given.fds = {};
    loop_.clear_timer(pair);
    for (const auto& each : pair.streams) {
        if (each) {
            each->stop();
        }
    }
    if (established_ == &pair) {
        established_ = nullptr;
    }
}

void tls_link::close() {
    for (const auto& each : connections_) {
        stop(*each);
    }
}

link_stream* tls_link::stream(channel which) const {
    return established_ != nullptr
               ? &established_->streams[static_cast<std::size_t>(which)]->socket()
               : nullptr;
}

bool tls_link::sweep() {
    std::erase_if(connections_, [](const auto& pair) {
        return pair->is_stopped && std::ranges::all_of(pair->streams, [](const auto& each) {
                   return !each || each->socket().ended();
               });
    });
    return connections_.empty();
}

} // namespace lockstep::host
