// The two TCP connections to the peer: listens and connects by the rules of link_setup, then
// carries the bytes (link_stream). Nothing here waits.
#pragma once

#include <array>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "kernel/host/link_listener.hpp"
#include "kernel/host/link_setup.hpp"
#include "kernel/host/link_stream.hpp"
#include "kernel/host/socket_address.hpp"
#include "kernel/host/tls_link.hpp"

namespace lockstep::host {

class peer_link final : private link_setup::outside, private link_listener::user {
public:
    using on_log = std::function<void(replica::log_level, std::string_view)>;

    peer_link(event_loop& loop, link_user& served, on_log log);
    // After quiesce(), if it was ever open.
    ~peer_link() override;
    peer_link(const peer_link&) = delete;
    peer_link& operator=(const peer_link&) = delete;

    // Links with the same local address have one listening socket, and are told apart by the
    // address that a connection comes from. Both are closed before either is destroyed.
    void share_ports_with(peer_link& other);

    // Needed before an open() with `tls`.
    void enable_tls(tls_loader& loader);

    // Takes the addresses for open().
    result<> set_addresses(const socket_address& local, const socket_address& peer);
    // A further path, also while the link is open. The link is made over any path that works.
    result<> add_path(const socket_address& local, const socket_address& peer);
    // Of the data socket of the last link, counted from 0.
    std::size_t path_in_use() const { return path_in_use_; }
    void clear_addresses();
    std::optional<socket_address> local() const {
        return paths_.empty() ? std::nullopt : std::optional(paths_[path_in_use_].local);
    }
    std::optional<socket_address> peer() const {
        return paths_.empty() ? std::nullopt : std::optional(paths_[path_in_use_].peer);
    }

    // As link_ports::open_link() and its companions.
    void open(const options::net_options& net);
    void close();
    void want_send(replica::channel which);
    void want_receive(replica::channel which);
    // As want_send(), but without waiting for the next turn of the loop.
    void send_now(replica::channel which);

    bool established() const { return stream(replica::channel::data) != nullptr; }
    // Why the peer can't reach this node: another program has the port, or this machine does not
    // have the address yet. That goes by, and is waited for. Empty: it can.
    std::string obstacle() const;
    // Why TLS has failed, until the next connection is made. Empty: it has not.
    std::string tls_failure() const { return open_ ? tls_failure_ : std::string(); }
    // Closes, and runs the loop until the kernel holds nothing of this any more.
    void quiesce();

private:
    struct operation : completion {
        operation(peer_link& of_, completion::function called) : completion(called), of(of_) {}
        peer_link& of;
    };
    struct clock : timer {
        clock(peer_link& of_, timer::function called) : timer(called), of(of_) {}
        peer_link& of;
    };
    struct later : deferred {
        later(peer_link& of_, deferred::function called) : deferred(called), of(of_) {}
        peer_link& of;
    };
    struct own_attempt;
    struct greeting;
    struct held_socket {
        socket_id id;
        owned_fd fd;
        bool is_own; // this node has called connect
        std::size_t path;
    };
    struct path {
        socket_address local;
        socket_address peer;
    };

    // link_setup's effects.
    void start_attempt() override;
    void cancel_attempt() override;
    void read_first(socket_id socket, instant limit) override;
    void send_first(socket_id socket, replica::channel which) override;
    void close(socket_id socket) override;
    bool alive(socket_id socket) override;
    bool has_input(socket_id socket) override;
    void set_timer(instant delay) override;
    std::uint64_t random_number() override;
    instant now() override { return loop_.now(); }
    void log(replica::log_level level, std::string_view text) override {
        log_(level, (paths_.empty() ? "" : paths_[last_good_path_].peer.text() + ": ") +
                        std::string(text));
    }
    void established(socket_id data, socket_id meta, bool resolve_conflicts) override;

    // For link_listener.
    void prepare(int socket) const override;
    bool claim(const std::string& local, const sockaddr_storage& from, owned_fd& socket) override;
    void unclaimed(const sockaddr_storage& from) override;
    void cannot_listen(const error& why) override { log_(replica::log_level::error, why.text()); }

    void listen();
    void attempt_on(std::size_t index);
    void attempt_other_paths();
    void attempt_has_failed(int error);
    socket_id hold(owned_fd socket, bool is_own, std::size_t by_path);
    held_socket* find(socket_id socket);
    owned_fd take(socket_id socket);
    void sweep();
    link_timing timing() const;
    link_stream* stream(replica::channel which) const;
    void start_clear_text(tls_link::sockets pair);
    void tls_failed(const error& why, bool is_cause);

    event_loop& loop_;
    link_user& user_;
    on_log log_;
    std::vector<path> paths_;
    std::size_t path_in_use_ = 0;
    std::size_t last_good_path_ = 0;             // it is tried first
    std::optional<std::size_t> only_tried_path_; // in this attempt
    options::net_options net_;
    link_setup setup_{*this};
    bool open_ = false;
    link_listener listener_{loop_, *this};

    socket_id last_id_ = no_socket;
    std::vector<held_socket> held_;
    // Those that wind down stay until the kernel has let go of them.
    std::vector<std::unique_ptr<own_attempt>> attempts_;
    std::vector<std::unique_ptr<greeting>> greetings_;
    std::vector<std::unique_ptr<link_stream>> retired_;
    std::array<std::unique_ptr<link_stream>, 2> streams_;
    std::optional<tls_link> tls_;
    std::string tls_failure_;
    std::optional<instant> tls_failed_at_;
    bool tls_failure_repeats_ = false;
    rate_limit tls_failures_;

    static void sweep_deferred(deferred& self);
    later sweep_later_{*this, sweep_deferred};
    static void setup_timer_fired(timer& self);
    clock setup_timer_{*this, setup_timer_fired};
    clock other_paths_timer_{
        *this, [](timer& self) { static_cast<clock&>(self).of.attempt_other_paths(); }};
    rate_limit strangers_;
};

} // namespace lockstep::host
