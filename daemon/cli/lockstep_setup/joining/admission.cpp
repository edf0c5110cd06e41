#include "daemon/cli/lockstep_setup/joining/admission.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>

#include <fmt/format.h>

#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cluster/store/state_directory.hpp"

namespace lockstep::daemon {

using message_kind = invitation::message::kind;

constexpr const char* invitation_directory = "/run/lockstep-invitations";

static result<> ask_consent(invitation::guest& to, message_kind what, std::string payload) {
    return to.link.send({what, std::move(payload)})
        .and_then([&to] { return to.link.expect(message_kind::accept, guest_answers_within); })
        .map([](const std::string&) {});
}

result<> announce_invitation(invitation::listener& door, const std::string& node,
                             std::chrono::seconds valid_for) {
    return door.invite(node, valid_for).and_then([&node](const invitation::token& it) {
        fmt::print("On {}, run:\n    lockstep join {}\n", node, it.text());
        if (it.port != invitation::usual_port) {
            fmt::print("TCP port {} is in use here, so a firewall must pass port {}.\n",
                       invitation::usual_port, it.port);
        }
        std::fflush(stdout);
        return write_node_file(
            {fmt::format("{}/{}", invitation_directory, node), {it.text() + "\n"}});
    });
}

void withdraw_invitation(const std::string& node) {
    ::unlink(fmt::format("{}/{}", invitation_directory, node).c_str());
    ::rmdir(invitation_directory);
}

result<owned_fd> reserve_invitation(const std::string& node) {
    const std::string path = fmt::format("/run/lockstep-invite-{}.lock", node);
    owned_fd lock(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!lock.valid()) {
        return fail_errno(errno, "cannot create the lock", path);
    }
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
        return fail("another lockstep invite still waits for this node", node,
                    "use its invitation, or end it by Ctrl-C and repeat this command");
    }
    return lock;
}

result<std::uint64_t> recorded_cluster() {
    return state_directory::look_into(setup_files().state_directory).map([](const auto& state) {
        return state ? state->cluster.incarnation : 0;
    });
}

result<> make_offer(invitation::guest& to, join_offer offer) {
    return recorded_cluster().and_then([&](std::uint64_t cluster) {
        offer.cluster = cluster;
        return ask_consent(to, message_kind::offer, json_text(offer));
    });
}

result<> show_plan(invitation::guest& to, const std::string& text) {
    return ask_consent(to, message_kind::plan, text);
}

result<> grant_files(invitation::guest& to, const std::vector<node_file>& files) {
    return ask_consent(to, message_kind::grant, json_text(files));
}

result<> admit_node::run(driver& with) const {
    const auto admit = std::exchange(with.admit, nullptr);
    return admit ? admit() : await_node{node, 60}.run(with);
}

result<> await_node::run(driver& with) const {
    return with.await(std::chrono::seconds(limit_s), [&](const status::cluster_status&) {
        return with.link()
            .call(read_journal::name, read_journal{}, {node})
            .map([this](const auto& replies) {
                return replies.empty() ? "corosync and lockstepd on " + node : "";
            });
    });
}

} // namespace lockstep::daemon
