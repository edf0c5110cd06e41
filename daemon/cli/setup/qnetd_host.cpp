#include "daemon/cli/setup/qnetd_host.hpp"

#include <netdb.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <memory>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "kernel/base/crc32c.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/program.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::setup {

namespace {

constexpr const char* qnetd_port = "5403";
constexpr int exit_of_ssh = 255;
constexpr std::size_t answer_bytes_max = 16384;

// These two run on the host. $1 is the name of the cluster, and $2 its mark.
constexpr const char* check_script = R"sh(set -e
PATH=$PATH:/usr/sbin
db=/etc/corosync/qnetd/nssdb
command -v corosync-qnetd-certutil >/dev/null ||
    { echo "corosync-qnetd is not installed there"; exit 1; }
if [ "$(cat "$db/cluster-$1.lockstep" 2>/dev/null)" != "$2" ] &&
    { [ -e "$db/cluster-$1.crt" ] ||
        corosync-qnetd-tool -l -c "$1" 2>/dev/null | grep -q "Node ID"; }; then
    echo "it serves another cluster named $1. Change cluster_name in corosync.conf and" \
        "restart corosync, on one node after the other; or delete $db/cluster-$1.crt there," \
        "if that cluster is gone"
    exit 1
fi
)sh";
constexpr const char* signing_script = R"sh(
[ -e $db/qnetd-cacert.crt ] || corosync-qnetd-certutil -i >&2
[ ! -d /run/systemd/system ] || systemctl enable --quiet --now corosync-qnetd
echo "$2" >"$db/cluster-$1.lockstep"
echo "$request" | base64 -d >"$db/cluster-$1.crq"
corosync-qnetd-certutil -s -c "$db/cluster-$1.crq" -n "$1" >/dev/null
rm "$db/cluster-$1.crq"
echo "lockstep $(base64 -w0 $db/qnetd-cacert.crt) $(base64 -w0 "$db/cluster-$1.crt")"
)sh";
// These two run here, in the directory $1. The key does not leave the cluster.
constexpr const char* request_script = R"sh(cd "$1"
certutil -N -d . --empty-password
head -c 64 /dev/urandom >noise
certutil -R -d . -s "CN=$2" -z noise -o request
base64 -w0 request)sh";
constexpr const char* export_script = R"sh(cd "$1"
sed -n 's/^lockstep //p' | {
    read -r authority signed
    echo "$authority" | base64 -d >authority
    echo "$signed" | base64 -d >signed
}
certutil -A -d . -t CT,c,c -n "QNet CA" -i authority
certutil -A -d . -t u,u,u -n "Cluster Cert" -i signed
pk12util -d . -o keys -W "" -n "Cluster Cert")sh";

class private_directory {
public:
    private_directory() : is_made_(::mkdtemp(path.data()) != nullptr) {}
    ~private_directory() {
        std::error_code ignored;
        std::filesystem::remove_all(path, ignored);
    }
    private_directory(const private_directory&) = delete;
    private_directory& operator=(const private_directory&) = delete;

    result<std::string> run(const char* script, const std::string& word,
                            const std::string& input) const {
        if (!is_made_) {
            return fail("cannot create this directory", path, "check df /run");
        }
        const auto done = daemon::run_to_end({{"sh", "-ec", script, "sh", path, word}, input, {}});
        return done.good() ? result<std::string>(done.output)
                           : fail(done.end.text(), "the certificate for the quorum device");
    }

    std::string path = "/run/lockstep-qdevice-XXXXXX";

private:
    bool is_made_;
};

} // namespace

result<qnetd_host> qnetd_host::named(const std::string& login) {
    qnetd_host made;
    const std::size_t at = login.find('@');
    made.user_ = at != std::string::npos ? login.substr(0, at) : made.user_;
    made.host_ = login.substr(at + 1);
    if (!consists_of(made.user_, "._-", 64) || !consists_of(made.host_, ".:_-", 253) ||
        made.user_.starts_with('-') || made.host_.starts_with('-')) {
        return fail("this is not HOST or USER@HOST", daemon::printable_line(login));
    }
    return made;
}

result<> qnetd_host::check_port() const {
    addrinfo* found = nullptr;
    if (const int code = ::getaddrinfo(host_.c_str(), qnetd_port, nullptr, &found); code != 0) {
        return fail(::gai_strerror(code), host_, "give an address, or a name that all nodes know");
    }
    const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owned(found, ::freeaddrinfo);
    const owned_fd probe(::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0));
    // Only an address of this node can be bound.
    sockaddr_in6 local = {};
    std::memcpy(&local, found->ai_addr, found->ai_addrlen);
    local.sin6_port = 0;
    if (::bind(probe.get(), reinterpret_cast<const sockaddr*>(&local), found->ai_addrlen) == 0 &&
        read_file_unchanged("/proc/sys/net/ipv4/ip_nonlocal_bind") != "1\n") {
        return fail("this is a node of the cluster, whose loss would take two votes", host_,
                    "run corosync-qnetd on a third machine");
    }
    const timeval limit = {5, 0};
    ::setsockopt(probe.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
    if (::connect(probe.get(), found->ai_addr, found->ai_addrlen) != 0 && errno != ECONNREFUSED) {
        return fail(fmt::format("its TCP port {} does not answer", qnetd_port), host_,
                    "check the route and the firewalls");
    }
    return {};
}

// ssh keeps the terminal, where it may ask for a password.
result<std::string> qnetd_host::run(const std::string& script, const device_client& client) const {
    if (!consists_of(client.cluster_name, "._-", 64)) {
        return fail("a quorum device needs a cluster_name of letters, digits and . _ -",
                    "corosync.conf", "change it, and restart corosync on one node after the other");
    }
    const owned_fd input(::memfd_create("script", MFD_CLOEXEC));
    const owned_fd output(::memfd_create("answer", MFD_CLOEXEC));
    if (::pwrite(input.get(), script.data(), script.size(), 0) != std::ssize(script)) {
        return fail_errno(errno, "cannot prepare the input of ssh");
    }
    const std::string login = user_ + "@" + host_;
    const auto child = start_program(
        {.words = {"ssh", "-o", "ConnectTimeout=15", "-o", "ServerAliveInterval=10", login,
                   fmt::format("{}sh -s -- {} {:08x}", user_ == "root" ? "" : "sudo -n ",
                               client.cluster_name,
                               crc32c(std::as_bytes(std::span(client.members))))},
         .input = input.get(),
         .output = output.get()});
    if (!child) {
        return fail(child.error().text(), {}, "install openssh-client");
    }
    const int status = wait_for_program(*child).value_or(-1);
    std::string answer(answer_bytes_max, '\0');
    answer.resize(static_cast<std::size_t>(
        std::max<ssize_t>(::pread(output.get(), answer.data(), answer.size(), 0), 0)));
    if (status == 0) {
        return answer;
    }
    const std::string said =
        daemon::printable_line(answer.substr(0, answer.find_last_not_of('\n') + 1));
    return WEXITSTATUS(status) == exit_of_ssh || said.empty()
               ? fail("the command there has failed, as ssh says above", login,
                      "root on this node must be able to log in there once, as root or as a user "
                      "with sudo")
               : fail(said, login);
}

result<> qnetd_host::check(const device_client& client) const {
    return run(check_script, client).map([](const auto&) {});
}

result<device_keys> qnetd_host::certify(const device_client& client) const {
    const private_directory work;
    return work.run(request_script, client.cluster_name, {})
        .and_then([&](const std::string& request) {
            return run(fmt::format("{}request={}{}", check_script, request, signing_script),
                       client);
        })
        .and_then([&](const std::string& answer) { return work.run(export_script, {}, answer); })
        .and_then([&](const auto&) { return read_file_unchanged(work.path + "/authority"); })
        .and_then([&](const std::string& authority) {
            return read_file_unchanged(work.path + "/keys").map([&](const std::string& keys) {
                return device_keys{authority, keys};
            });
        });
}

} // namespace lockstep::setup
