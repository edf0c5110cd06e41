#include "daemon/lockstepd/control/socket_listener.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <array>
#include <cerrno>
#include <utility>

#include "agent/daemon_client/socket.hpp"
#include "kernel/base/peer_user.hpp"

namespace lockstep::daemon {

constexpr std::size_t unsent_bytes_max = 4 * text_bytes_max;

result<std::unique_ptr<socket_listener>> socket_listener::open(qb_loop_t* loop,
                                                               control_clients& clients) {
    constexpr const char* remedy = "run lockstepd as root, and check that /run is writable";
    if (::mkdir(control_directory, 0700) != 0 && errno != EEXIST) {
        return fail_errno(errno, "cannot create the directory", control_directory, remedy);
    }
    owned_fd lock(::open(control_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    if (!lock.valid() || ::fchmod(lock.get(), 0700) != 0) {
        return fail_errno(errno, "cannot use the directory", control_directory, remedy);
    }
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
        return fail("the control socket is in use", control_socket,
                    "stop the other lockstepd of this node");
    }
    ::unlink(control_socket); // left by a daemon that was killed
    owned_fd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    const sockaddr_un address = control_address();
    if (!socket.valid() ||
        ::bind(socket.get(), reinterpret_cast<const sockaddr*>(&address), sizeof address) != 0 ||
        ::listen(socket.get(), SOMAXCONN) != 0) {
        return fail_errno(errno, "cannot open the control socket", control_socket, remedy);
    }
    return std::unique_ptr<socket_listener>(
        new socket_listener(loop, clients, std::move(lock), std::move(socket)));
}

socket_listener::socket_listener(qb_loop_t* loop, control_clients& clients, owned_fd lock,
                                 owned_fd socket)
    : loop_(loop), clients_(clients), lock_(std::move(lock)), socket_(std::move(socket)),
      watch_(loop, [this](int) { accept(); }), watch_again_(loop, [this] { watch(); }) {
    watch();
}

socket_listener::~socket_listener() {
    ::unlink(control_socket);
}

void socket_listener::watch() {
    if (!watch_.start(socket_.get())) {
        watch_again_.set(std::chrono::seconds(1));
    }
}

void socket_listener::accept() {
    owned_fd socket(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid() && errno != EAGAIN) {
        watch_.stop(); // without free descriptors the listener stays readable
        watch_again_.set(std::chrono::milliseconds(100));
    }
    if (!socket.valid() || !is_peer_root(socket.get())) {
        return;
    }
    auto made = std::make_unique<connection>();
    connection& client = *made;
    const client_number who =
        clients_.connected([&client](const std::string& line) { send(client, line); });
    client.socket =
        std::make_unique<watched_descriptor>(loop_, socket.release(), [this, who] { serve(who); });
    if (client.socket->refusal() != 0) {
        clients_.disconnected(who);
        return;
    }
    connections_[who] = std::move(made);
    send(client, "");
}

// Only this function ends a connection, so the user may reply from within its callbacks.
void socket_listener::serve(client_number who) {
    connection& client = *connections_.at(who);
    flush(client);
    std::array<char, 4096> part;
    const ssize_t size = ::recv(client.socket->descriptor(), part.data(), part.size(), 0);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) {
        return;
    }
    if (size <= 0 || client.input.size() > short_text_bytes_max) {
        clients_.disconnected(who);
        connections_.erase(who);
        return;
    }
    client.input.append(part.data(), static_cast<std::size_t>(size));
    for (auto end = client.input.find('\n'); end != std::string::npos;
         end = client.input.find('\n')) {
        const std::string line = client.input.substr(0, end);
        client.input.erase(0, end + 1);
        clients_.received(who, line);
    }
}

void socket_listener::send(connection& to, const std::string& line) {
    if (to.output.size() > unsent_bytes_max) {
        ::shutdown(to.socket->descriptor(), SHUT_RDWR); // the client does not read its answers
    } else {
        to.output.append(line).push_back('\n');
    }
    flush(to);
}

void socket_listener::flush(connection& to) {
    if (to.output.empty()) {
        return;
    }
    const ssize_t sent =
        ::send(to.socket->descriptor(), to.output.data(), to.output.size(), MSG_NOSIGNAL);
    if (sent >= 0) {
        to.output.erase(0, static_cast<std::size_t>(sent));
    } else if (errno != EAGAIN && errno != EINTR) {
        to.output.clear();
        ::shutdown(to.socket->descriptor(), SHUT_RDWR);
    }
    to.socket->call_when_writable(!to.output.empty());
}

} // namespace lockstep::daemon
