// lockstep-exporter: the engines of this node, served to Prometheus and to browsers.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include <CLI/CLI.hpp>
#include <fmt/format.h>
#include <microhttpd.h>

#include "agent/drbdmon/observer.hpp"
#include "agent/monitoring/connection_limits.hpp"
#include "agent/monitoring/metrics_text.hpp"
#include "agent/monitoring/page_state.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/tls/credentials.hpp"
#include "page_files.hpp"

namespace {

using namespace lockstep;

using monitoring::connection_limits;

// With room for those that are shut down, and not yet closed by the library.
constexpr unsigned sockets_max = 2 * connection_limits::connections_max;

bool uses_tls(const control::snapshot& resource) {
    return std::ranges::any_of(resource.connections, [](const auto& each) { return each.net.tls; });
}

// Reads in a child process, so that a hung system disk does not block the other metrics.
class certificate_watch {
public:
    // The previous value if the read is slow.
    std::optional<std::int64_t> expiry() {
        if (!answer_.valid()) {
            start_reader();
        }
        if (pollfd ready{answer_.get(), POLLIN, 0};
            answer_.valid() && ::poll(&ready, 1, 2000) == 1) {
            std::int64_t value = 0;
            last_ = ::read(answer_.get(), &value, sizeof value) == sizeof value ? value : 0;
            answer_.reset();
            ::waitpid(reader_, nullptr, 0);
        }
        return last_;
    }

private:
    void start_reader() {
        std::array<int, 2> ends{};
        if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
            return;
        }
        answer_.reset(ends[0]);
        const owned_fd to_parent(ends[1]);
        reader_ = ::fork();
        if (reader_ < 0) {
            answer_.reset();
        } else if (reader_ == 0) {
            // A hung reader must keep no socket and no output of its parent open.
            ::prctl(PR_SET_PDEATHSIG, SIGKILL);
            ::dup2(to_parent.get(), STDOUT_FILENO);
            ::closefrom(STDERR_FILENO);
            const std::int64_t value = tls::read_expiry().value_or(0);
            ::_exit(::write(STDOUT_FILENO, &value, sizeof value) < 0 ? 1 : 0);
        }
    }

    owned_fd answer_;
    pid_t reader_ = -1;
    std::optional<std::int64_t> last_;
};

class this_node {
public:
    std::string metrics() {
        observer_.cluster().ask();
        observer_.engines().look(measured_.resources, measured_.silent);
        measured_.daemon = observer_.cluster().answer();
        measured_.certificate_expiry = std::ranges::any_of(measured_.resources, uses_tls)
                                           ? certificate_.expiry()
                                           : std::nullopt;
        return monitoring::metrics_text(measured_);
    }

    std::string page_state() {
        observer_.look(now_);
        return monitoring::page_state(now_);
    }

    // A load balancer asks for each resource by itself, so one look answers many requests.
    std::pair<unsigned, std::string> health_check(std::string_view resource) {
        if (std::chrono::steady_clock::now() >= checked_until_) {
            observer_.cluster().ask();
            observer_.engines().look(checked_.resources, checked_.silent);
            checked_.daemon = observer_.cluster().answer();
            checked_until_ = std::chrono::steady_clock::now() + std::chrono::milliseconds(250);
        }
        const auto engine =
            std::ranges::find(checked_.resources, resource, &control::snapshot::resource);
        if (engine == checked_.resources.end()) {
            return {MHD_HTTP_SERVICE_UNAVAILABLE,
                    "no engine of that resource answers on this node\n"};
        }
        const std::string why = status::why_not_served_here(checked_.daemon, *engine);
        return why.empty()
                   ? std::pair<unsigned, std::string>(MHD_HTTP_OK,
                                                      "the service runs on this node\n")
                   : std::pair<unsigned, std::string>(MHD_HTTP_SERVICE_UNAVAILABLE, why + "\n");
    }

private:
    drbdmon::observer observer_;
    drbdmon::scene checked_;
    std::chrono::steady_clock::time_point checked_until_;
    drbdmon::scene now_;
    certificate_watch certificate_;
    monitoring::node_view measured_{{}, {}, LOCKSTEP_VERSION};
};

MHD_Result reply(MHD_Connection* to, unsigned status, std::string text,
                 const char* type = "text/plain; version=0.0.4; charset=utf-8") {
    MHD_Response* const response =
        MHD_create_response_from_buffer(text.size(), text.data(), MHD_RESPMEM_MUST_COPY);
    if (response == nullptr) {
        return MHD_NO;
    }
    MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
    MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
    MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
    MHD_add_response_header(response, "Content-Security-Policy",
                            "default-src 'self'; style-src 'unsafe-inline'");
    const MHD_Result queued = MHD_queue_response(to, status, response);
    MHD_destroy_response(response);
    return queued;
}

MHD_Result asked(void* node, MHD_Connection* by, const char* path, const char* method,
                 const char* /*version*/, const char* /*upload*/, std::size_t* /*bytes*/,
                 void** /*state*/) {
    const std::string_view how = method;
    const std::string_view what = path;
    // HAProxy asks with OPTIONS by default.
    if (constexpr std::string_view prefix = "/health/";
        what.starts_with(prefix) && (how == MHD_HTTP_METHOD_GET || how == MHD_HTTP_METHOD_HEAD ||
                                     how == MHD_HTTP_METHOD_OPTIONS)) {
        auto [code, text] = static_cast<this_node*>(node)->health_check(what.substr(prefix.size()));
        return reply(by, code, std::move(text), "text/plain; charset=utf-8");
    }
    if (how != MHD_HTTP_METHOD_GET && how != MHD_HTTP_METHOD_HEAD) {
        return reply(by, MHD_HTTP_METHOD_NOT_ALLOWED, "only GET\n");
    }
    if (what == "/metrics") {
        return reply(by, MHD_HTTP_OK, static_cast<this_node*>(node)->metrics());
    }
    if (what == "/state.json") {
        return reply(by, MHD_HTTP_OK, static_cast<this_node*>(node)->page_state(),
                     "application/json");
    }
    if (what == "/") {
        return reply(by, MHD_HTTP_OK, std::string(monitoring::page_html), "text/html");
    }
    if (what == "/page.js") {
        return reply(by, MHD_HTTP_OK, std::string(monitoring::page_script), "text/javascript");
    }
    return reply(by, MHD_HTTP_NOT_FOUND, "the page is at /, the metrics are at /metrics\n");
}

int socket_of(MHD_Connection* connection) {
    return MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD)->connect_fd;
}

void connection_changed(void* limits, MHD_Connection* connection, void** /*state*/,
                        MHD_ConnectionNotificationCode what) {
    auto& own = *static_cast<connection_limits*>(limits);
    what == MHD_CONNECTION_NOTIFY_STARTED ? own.opened(socket_of(connection))
                                          : own.closed(socket_of(connection));
}

void request_ended(void* limits, MHD_Connection* connection, void** /*state*/,
                   MHD_RequestTerminationCode /*how*/) {
    static_cast<connection_limits*>(limits)->request_ended(socket_of(connection));
}

struct address final {
    // False: it is none.
    bool read(const std::string& text, std::uint16_t port) {
        if (::inet_pton(AF_INET, text.c_str(), &four.sin_addr) == 1) {
            four.sin_family = AF_INET;
            four.sin_port = htons(port);
            return true;
        }
        six.sin6_family = AF_INET6;
        six.sin6_port = htons(port);
        is_six = ::inet_pton(AF_INET6, text.c_str(), &six.sin6_addr) == 1;
        return is_six;
    }
    const sockaddr* socket_address() const {
        return is_six ? reinterpret_cast<const sockaddr*>(&six)
                      : reinterpret_cast<const sockaddr*>(&four);
    }

    sockaddr_in four{};
    sockaddr_in6 six{};
    bool is_six = false;
};

int serve(const std::string& where, std::uint16_t port) {
    address at;
    if (!at.read(where, port)) {
        fmt::print(stderr, "lockstep-exporter: {} is no IP address\n", where);
        return 2;
    }
    const unsigned flags = static_cast<unsigned>(MHD_USE_EPOLL) |
                           (at.is_six ? static_cast<unsigned>(MHD_USE_IPv6) : 0U);
    this_node node;
    connection_limits limits;
    const std::unique_ptr<MHD_Daemon, decltype(&MHD_stop_daemon)> server(
        MHD_start_daemon(flags, port, nullptr, nullptr, &asked, &node, MHD_OPTION_SOCK_ADDR,
                         at.socket_address(), MHD_OPTION_CONNECTION_LIMIT, sockets_max,
                         MHD_OPTION_NOTIFY_CONNECTION, &connection_changed, &limits,
                         MHD_OPTION_NOTIFY_COMPLETED, &request_ended, &limits, MHD_OPTION_END),
        &MHD_stop_daemon);
    if (server == nullptr) {
        fmt::print(stderr, "lockstep-exporter: can't listen at {}, port {}: {}\n", where, port,
                   std::strerror(errno));
        return 1;
    }
    while (MHD_run_wait(server.get(), 1000) == MHD_YES) {
        limits.end_overdue();
    }
    fmt::print(stderr, "lockstep-exporter: the server has failed: {}\n", std::strerror(errno));
    return 1;
}

} // namespace

int main(int argc, char** argv) {
    std::string where = "127.0.0.1";
    std::uint16_t port = 9942;
    bool once = false;
    CLI::App program("the engines of this node, for Prometheus and browsers", "lockstep-exporter");
    program.set_version_flag("--version", LOCKSTEP_VERSION);
    program.add_option("--address", where, "IP address to listen at")->capture_default_str();
    program.add_option("--port", port, "and its port")
        ->check(CLI::Range(1, 65535))
        ->capture_default_str();
    program.add_flag("--once", once, "prints the metrics once and exits");
    CLI11_PARSE(program, argc, argv);
    std::signal(SIGPIPE, SIG_IGN);
    if (const lockstep::control::runtime_directory engines; engines.forbidden()) {
        fmt::print(stderr, "lockstep-exporter: only root may read {}: run it as root\n",
                   engines.root());
        return 1;
    }
    if (once) {
        fmt::print("{}", this_node().metrics());
        return 0;
    }
    return serve(where, port);
}
