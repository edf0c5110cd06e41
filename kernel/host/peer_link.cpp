#include "kernel/host/peer_link.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/check.hpp"

namespace lockstep::host {

using replica::channel;
using replica::log_level;

namespace {

// Linux' TC_PRIO_INTERACTIVE_BULK and TC_PRIO_INTERACTIVE, as the in-kernel DRBD sets them.
constexpr int bulk_priority = 4;
constexpr int interactive_priority = 6;

// The delay keeps both sockets on one path while that path works.
constexpr instant other_paths_after = 200 * millisecond;

void set_option(int socket, int level, int name, int value) {
    ::setsockopt(socket, level, name, &value, sizeof value);
}

// Without CAP_NET_ADMIN the kernel limits the size to wmem_max or rmem_max.
void set_buffer(int socket, int forced, int limited, std::uint32_t bytes) {
    const auto value = static_cast<int>(bytes);
    if (bytes != 0 && ::setsockopt(socket, SOL_SOCKET, forced, &value, sizeof value) != 0) {
        set_option(socket, SOL_SOCKET, limited, value);
    }
}

// Empty if the buffer has the wanted size.
std::string buffer_shortfall(int socket, int name, std::uint32_t wanted) {
    int doubled = 0; // for the kernel's own bookkeeping
    socklen_t size = sizeof doubled;
    if (::getsockopt(socket, SOL_SOCKET, name, &doubled, &size) != 0 ||
        std::cmp_greater_equal(doubled / 2, wanted)) {
        return {};
    }
    const bool sends = name == SO_SNDBUF;
    return fmt::format(
        "{} is {} bytes, but the kernel grants only {}. Raise the sysctl {}, or give "
        "the engine CAP_NET_ADMIN.",
        sends ? "sndbuf-size" : "rcvbuf-size", wanted, doubled / 2,
        sends ? "net.core.wmem_max" : "net.core.rmem_max");
}

ssize_t peek(int socket) {
    char byte = 0;
    return ::recv(socket, &byte, 1, MSG_PEEK | MSG_DONTWAIT);
}

} // namespace

struct peer_link::own_attempt : operation {
    explicit own_attempt(peer_link& of_) : operation(of_, ended) {}

    static void ended(completion& self, int result) {
        auto& own = static_cast<own_attempt&>(self);
        peer_link& of = own.of;
        if (own.cancelled) {
            own.fd.reset();
            return;
        }
        own.cancelled = true;
        if (result < 0) {
            own.fd.reset();
            of.attempt_has_failed(-result);
        } else {
            of.cancel_attempt();
            of.setup_.attempt_succeeded(of.hold(std::move(own.fd), true, own.path));
        }
    }

    owned_fd fd;
    std::size_t path = 0;
    socket_address to; // the kernel reads it later
    bool cancelled = false;
};

struct peer_link::greeting : operation {
    greeting(peer_link& of_, socket_id id_, int fd_) : operation(of_, came), id(id_), fd(fd_) {}

    void arm() { of.loop_.recv(*this, fd, bytes.data() + filled, bytes.size() - filled); }

    static void came(completion& self, int result) {
        auto& own = static_cast<greeting&>(self);
        if (own.closed) {
            own.kept.reset();
            return;
        }
        if (result <= 0) {
            own.over(-result);
            return;
        }
        own.filled += static_cast<std::size_t>(result);
        if (own.filled < own.bytes.size()) {
            own.arm();
            return;
        }
        own.closed = true;
        own.of.loop_.clear_timer(own.limit);
        own.of.setup_.first_packet_came(own.id, read_first_packet(own.bytes));
    }

    void over(int error) {
        closed = true;
        of.loop_.clear_timer(limit);
        of.setup_.first_packet_failed(id, error);
    }

    struct time_limit : timer {
        explicit time_limit(greeting& of_) : timer(fire), of(of_) {}
        static void fire(timer& self) { static_cast<time_limit&>(self).of.over(ETIMEDOUT); }
        greeting& of;
    };

    socket_id id;
    int fd;
    std::array<std::byte, first_packet_bytes> bytes = {};
    std::size_t filled = 0;
    bool closed = false;
    owned_fd kept; // closed by the setup, but the kernel still reads from it
    time_limit limit{*this};
};

peer_link::peer_link(event_loop& loop, link_user& served, on_log log)
    : loop_(loop), user_(served), log_(std::move(log)) {}

peer_link::~peer_link() {
    LOCKSTEP_CHECK(attempts_.empty() && greetings_.empty() && retired_.empty() && !open_);
    loop_.remove(sweep_later_);
}

// --- addresses and listening ---

result<> peer_link::set_addresses(const socket_address& local, const socket_address& peer) {
    close();
    clear_addresses();
    return add_path(local, peer);
}

result<> peer_link::add_path(const socket_address& local, const socket_address& peer) {
    if (local.raw.ss_family != peer.raw.ss_family) {
        return fail("the two addresses are of different families",
                    local.text() + ", " + peer.text(),
                    "give both nodes ipv4 or both ipv6 addresses", 103);
    }
    paths_.push_back({local, peer});
    if (listener_.is_started()) {
        listen();
        setup_.begin(timing());
    }
    return {};
}

void peer_link::clear_addresses() {
    paths_.clear();
    tls_failure_.clear();
    path_in_use_ = last_good_path_ = 0;
}

void peer_link::prepare(int socket) const {
    // Before connect or listen: the window scale is settled with the first segment.
    set_buffer(socket, SO_SNDBUFFORCE, SO_SNDBUF, net_.sndbuf_size);
    set_buffer(socket, SO_RCVBUFFORCE, SO_RCVBUF, net_.rcvbuf_size);
    set_option(socket, IPPROTO_TCP, TCP_NODELAY, 1);
}

void peer_link::share_ports_with(peer_link& other) {
    listener_.share_with(other.listener_);
}

void peer_link::listen() {
    std::vector<socket_address> addresses(paths_.size());
    std::ranges::transform(paths_, addresses.begin(), &path::local);
    listener_.start(std::move(addresses));
}

std::string peer_link::obstacle() const {
    const std::optional<error>& why = listener_.obstacle();
    return why ? why->where + ": " + why->what + "; " + why->remedy : std::string();
}

bool peer_link::claim(const std::string& local, const sockaddr_storage& from, owned_fd& socket) {
    for (std::size_t at = 0; at < paths_.size(); ++at) {
        if (paths_[at].local.text() == local && same_host(paths_[at].peer, from)) {
            setup_.accepted(hold(std::move(socket), false, at));
            return true;
        }
    }
    return false;
}

void peer_link::unclaimed(const sockaddr_storage& from) {
    if (strangers_.pass(loop_.now())) {
        std::string text = "refused a connection from " + host_text(from) +
                           (paths_.size() == 1 && !listener_.is_shared()
                                ? ": the peer is " + paths_.front().peer.host
                                : ", which is no peer that this node waits for");
        if (const std::uint64_t more = strangers_.take_withheld(); more != 0) {
            text += " (and " + std::to_string(more) + " such lines before were not logged)";
        }
        log_(log_level::warning, text);
    }
}

// --- open and close ---

void peer_link::open(const options::net_options& net) {
    close();
    if (paths_.empty()) {
        log_(log_level::error, "there are no addresses to connect with");
        return;
    }
    if (std::exchange(net_, net).tls != net.tls) {
        tls_failure_.clear();
    }
    open_ = true;
    listen();
    if (net.tls) {
        LOCKSTEP_CHECK(tls_.has_value());
        tls_->check_files();
    }
    // The replica reopens a lost link at once. A misconfigured peer would make that a busy loop.
    // A single failure may be a corrupt record, and causes no delay.
    const bool keeps_failing =
        tls_failure_repeats_ && !tls_failure_.empty() && tls_failed_at_ == loop_.now();
    setup_.begin(timing(), keeps_failing ? timing().connect_interval : 0);
}

link_timing peer_link::timing() const {
    link_timing made;
    made.connect_interval = net_.connect_int_s * second;
    made.first_packet_limit = instant{4} * net_.ping_timeout_ds * (second / 10);
    const std::uint32_t check_ds =
        net_.socket_check_timeout_ds != 0 ? net_.socket_check_timeout_ds : net_.ping_timeout_ds;
    made.check_delay = check_ds * (second / 10);
    made.may_hurry = net_.socket_check_timeout_ds == 0;
    // The two nodes may list the paths in different orders.
    made.keeps_own = comes_before(std::ranges::min(paths_, comes_before, &path::peer).peer,
                                  std::ranges::min(paths_, comes_before, &path::local).local);
    return made;
}

void peer_link::enable_tls(tls_loader& loader) {
    const auto secured = [this](const std::string& cipher) {
        setup_.end();
        listener_.stop();
        tls_failure_.clear();
        log(log_level::info, "TLS 1.3 established with " + cipher);
    };
    tls_.emplace(loop_, loader, user_,
                 tls_link::hooks{secured, [this](const error& why, bool is_cause) {
                                     tls_failed(why, is_cause);
                                 }});
}

void peer_link::tls_failed(const error& why, bool is_cause) {
    const bool repeats =
        tls_failed_at_ && loop_.now() < *tls_failed_at_ + 3 * second * net_.connect_int_s;
    const bool cause_is_recent = !tls_failure_.empty() && repeats;
    if (is_cause) {
        tls_failure_repeats_ = repeats;
        tls_failed_at_ = loop_.now();
    }
    const std::string text = why.where + ": " + why.what + "; " + why.remedy;
    if ((is_cause || !cause_is_recent) && std::exchange(tls_failure_, text) != text &&
        tls_failures_.pass(loop_.now())) {
        log(log_level::error, text);
    }
    setup_.retry();
    loop_.defer(sweep_later_);
}

void peer_link::close() {
    if (!open_) {
        return;
    }
    open_ = false;
    setup_.end();
    listener_.stop();
    if (tls_) {
        tls_->close();
    }
    for (auto& one : streams_) {
        if (one != nullptr) {
            one->stop();
            retired_.push_back(std::move(one));
        }
    }
    loop_.defer(sweep_later_);
}

void peer_link::sweep_deferred(deferred& self) {
    static_cast<later&>(self).of.sweep();
}

// Forgets what the kernel has let go of. Never from inside a call of one of these.
void peer_link::sweep() {
    if (tls_) {
        tls_->sweep();
    }
    const auto over = [](const auto& one) { return !one->pending; };
    listener_.sweep();
    attempts_.erase(std::remove_if(attempts_.begin(), attempts_.end(), over), attempts_.end());
    greetings_.erase(std::remove_if(greetings_.begin(), greetings_.end(), over), greetings_.end());
    retired_.erase(std::remove_if(retired_.begin(), retired_.end(),
                                  [](const auto& one) { return one->ended(); }),
                   retired_.end());
}

void peer_link::quiesce() {
    close();
    for (;;) {
        sweep();
        if (listener_.sweep() && attempts_.empty() && greetings_.empty() && retired_.empty() &&
            (!tls_ || tls_->sweep())) {
            return;
        }
        loop_.run_once(10 * millisecond);
    }
}

link_stream* peer_link::stream(channel which) const {
    return net_.tls ? tls_->stream(which) : streams_[static_cast<std::size_t>(which)].get();
}

void peer_link::want_send(channel which) {
    if (link_stream* const found = stream(which)) {
        found->want_send();
    }
}

void peer_link::send_now(channel which) {
    if (link_stream* const found = stream(which)) {
        found->send_now();
    }
}

void peer_link::want_receive(channel which) {
    if (link_stream* const found = stream(which)) {
        found->want_receive();
    }
}

// --- what link_setup asks for ---

socket_id peer_link::hold(owned_fd socket, bool is_own, std::size_t by_path) {
    last_good_path_ = by_path;
    held_.push_back({++last_id_, std::move(socket), is_own, by_path});
    return last_id_;
}

peer_link::held_socket* peer_link::find(socket_id socket) {
    const auto found = std::find_if(held_.begin(), held_.end(),
                                    [socket](const held_socket& one) { return one.id == socket; });
    return found == held_.end() ? nullptr : &*found;
}

owned_fd peer_link::take(socket_id socket) {
    held_socket* const found = find(socket);
    LOCKSTEP_CHECK(found != nullptr);
    owned_fd fd = std::move(found->fd);
    held_.erase(held_.begin() + (found - held_.data()));
    return fd;
}

void peer_link::start_attempt() {
    attempt_on(last_good_path_);
    if (paths_.size() > 1) {
        only_tried_path_ = last_good_path_;
        loop_.set_timer(other_paths_timer_, loop_.now() + other_paths_after);
    }
}

void peer_link::attempt_other_paths() {
    const std::optional<std::size_t> tried = std::exchange(only_tried_path_, std::nullopt);
    for (std::size_t at = 0; tried && at < paths_.size(); ++at) {
        if (at != tried) {
            attempt_on(at);
        }
    }
}

void peer_link::attempt_has_failed(int error) {
    attempt_other_paths();
    if (std::ranges::all_of(attempts_, [](const auto& each) { return each->cancelled; })) {
        cancel_attempt();
        setup_.attempt_failed(error);
    }
}

void peer_link::attempt_on(std::size_t index) {
    const socket_address& local = paths_[index].local;
    attempts_.push_back(std::make_unique<own_attempt>(*this));
    own_attempt& made = *attempts_.back();
    made.path = index;
    made.to = paths_[index].peer;
    made.fd.reset(::socket(made.to.raw.ss_family, SOCK_STREAM | SOCK_CLOEXEC, IPPROTO_TCP));
    if (made.fd.valid()) {
        prepare(made.fd.get());
        // The peer knows us by our configured address; the port is any free one.
        set_option(made.fd.get(), IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1);
        sockaddr_storage from = local.raw;
        (from.ss_family == AF_INET ? reinterpret_cast<sockaddr_in&>(from).sin_port
                                   : reinterpret_cast<sockaddr_in6&>(from).sin6_port) = 0;
        // If the address is missing here, connect() says so, or the peer refuses the other one.
        (void)::bind(made.fd.get(), reinterpret_cast<const sockaddr*>(&from), local.size);
    }
    loop_.connect(made, made.fd.get(), made.to.get(), made.to.size);
}

void peer_link::cancel_attempt() {
    only_tried_path_.reset();
    loop_.clear_timer(other_paths_timer_);
    for (const auto& one : attempts_) {
        if (!one->cancelled) {
            one->cancelled = true;
            loop_.cancel(*one);
        }
    }
}

void peer_link::read_first(socket_id socket, instant limit) {
    loop_.defer(sweep_later_);
    held_socket* const from = find(socket);
    LOCKSTEP_CHECK(from != nullptr);
    greetings_.push_back(std::make_unique<greeting>(*this, socket, from->fd.get()));
    greetings_.back()->arm();
    loop_.set_timer(greetings_.back()->limit, loop_.now() + limit);
}

void peer_link::send_first(socket_id socket, channel which) {
    const auto bytes = make_first_packet(which);
    // There is room in a new connection; if it has failed already, the check finds it dead.
    (void)::send(find(socket)->fd.get(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void peer_link::close(socket_id socket) {
    owned_fd fd = take(socket);
    for (const auto& one : greetings_) {
        if (one->id == socket && one->pending) {
            one->closed = true;
            loop_.clear_timer(one->limit);
            ::shutdown(fd.get(), SHUT_RDWR);
            loop_.cancel(*one);
            one->kept = std::move(fd);
            return;
        }
    }
}

bool peer_link::alive(socket_id socket) {
    const ssize_t count = peek(find(socket)->fd.get());
    return count > 0 || (count < 0 && errno == EAGAIN);
}

bool peer_link::has_input(socket_id socket) {
    return peek(find(socket)->fd.get()) > 0;
}

void peer_link::set_timer(instant delay) {
    loop_.set_timer(setup_timer_, delay == never ? never : loop_.now() + delay);
}

void peer_link::setup_timer_fired(timer& self) {
    static_cast<clock&>(self).of.setup_.expired();
}

std::uint64_t peer_link::random_number() {
    std::uint64_t number = 0;
    (void)::getrandom(&number, sizeof number, 0);
    return number;
}

void peer_link::established(socket_id data, socket_id meta, bool resolve_conflicts) {
    loop_.defer(sweep_later_);
    path_in_use_ = find(data)->path;
    const std::array is_own{find(data)->is_own, find(meta)->is_own};
    tls_link::sockets pair{{take(data), take(meta)}, is_own, resolve_conflicts};
    for (std::size_t i = 0; i < pair.fds.size(); ++i) {
        prepare(pair.fds[i].get());
        set_option(pair.fds[i].get(), SOL_SOCKET, SO_PRIORITY,
                   i == 0 ? bulk_priority : interactive_priority);
    }
    for (const std::string& text :
         {buffer_shortfall(pair.fds[0].get(), SO_SNDBUF, net_.sndbuf_size),
          buffer_shortfall(pair.fds[0].get(), SO_RCVBUF, net_.rcvbuf_size)}) {
        if (!text.empty()) {
            log(log_level::warning, text);
        }
    }
    if (!net_.tls) {
        start_clear_text(std::move(pair));
        return;
    }
    // Nobody is authenticated yet, so the real peer must still be able to connect.
    const instant limit = std::max<instant>(net_.timeout_ds * (second / 10), 2 * second);
    setup_.begin(timing(), limit);
    tls_->add(std::move(pair),
              net_.peer_name.empty() ? paths_[path_in_use_].peer.host : net_.peer_name, limit);
}

void peer_link::start_clear_text(tls_link::sockets pair) {
    listener_.stop();
    for (std::size_t i = 0; i < streams_.size(); ++i) {
        streams_[i] = std::make_unique<link_stream>(loop_, user_, static_cast<channel>(i));
        streams_[i]->check_first_bytes([this](const_byte_span first) {
            if (!tls::looks_like_tls(first)) {
                tls_failure_.clear();
                return true;
            }
            tls_failed({"the peer uses TLS, and this node does not have 'tls yes'", "TLS",
                        "set the same on both nodes, and run drbdadm adjust"},
                       true);
            return false;
        });
        streams_[i]->start(std::move(pair.fds[i]), i == 0 && net_.tcp_cork);
    }
    user_.link_established(pair.resolve_conflicts);
}

} // namespace lockstep::host
