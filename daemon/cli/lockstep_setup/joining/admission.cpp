#include "daemon/cli/lockstep_setup/joining/admission.hpp"

#include <unistd.h>

#include <fmt/format.h>

#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"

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
        std::fflush(stdout);
        return write_node_file(
            {fmt::format("{}/{}", invitation_directory, node), {it.text() + "\n"}});
    });
}

void withdraw_invitation(const std::string& node) {
    ::unlink(fmt::format("{}/{}", invitation_directory, node).c_str());
    ::rmdir(invitation_directory);
}

result<> make_offer(invitation::guest& to, const join_offer& offer) {
    return ask_consent(to, message_kind::offer, json_text(offer));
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
