#include "daemon/cli/lockstep_setup/joining/setup_invitations.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <iostream>

#include "agent/drbdmeta/version_probe.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/joining/admission.hpp"
#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/keys.hpp"
#include "kernel/base/program.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

join_offer offer_of_setup(setup::answers wanted, const std::string& node) {
    const std::string& disk = wanted.nodes[0].disk;
    const auto metadata = drbdmeta::summary_of(disk, disk, {});
    join_offer made{.node = node, .has_spare_slots = metadata && metadata->is_v09};
    for (const setup::question& each : setup::questions_for(wanted)) {
        made.answers[each.option] = *each.answer;
    }
    return made;
}

result<std::vector<node_file>> keys_of_setup(const setup::answers& wanted,
                                             const std::string& node) {
    if (!wanted.is_secure()) {
        return std::vector<node_file>{};
    }
    return read_certificates{}
        .run({})
        .and_then([&node](const auto& own) { return certificate_files(own, node); })
        .map([&wanted](std::vector<node_file> files) {
            if (const auto key = read_file_unchanged(setup::corosync_key);
                key && wanted.failover == "lockstepd") {
                files.push_back({setup::corosync_key, {*key}, 0400});
            }
            return files;
        });
}

// An invitation is used up before a key leaves. If the node then fails, it gets another one.
result<> serve_guest(invitation::listener& door, invitation::guest& guest,
                     const setup::answers& wanted) {
    const auto keys = make_offer(guest, offer_of_setup(wanted, guest.node))
                          .and_then([&] { return show_plan(guest, {}); })
                          .and_then([&] { return keys_of_setup(wanted, guest.node); });
    if (!keys) {
        guest.link.refuse(keys.error().text());
        return tl::unexpected(keys.error());
    }
    door.use_up(guest);
    withdraw_invitation(guest.node);
    return grant_files(guest, *keys).map_error([&](const error& why) {
        (void)announce_invitation(door, guest.node, invitation_valid_for);
        return why;
    });
}

// It goes on after the last guest, so that a second use is told from a firewall.
[[noreturn]] void serve_guests(invitation::listener& door, const setup::answers& wanted) {
    for (bool was_open = true;;) {
        auto guest = door.accept(std::chrono::seconds(1));
        if (!guest) {
            std::cout << "  " << guest.error().what << std::endl;
        } else if (*guest) {
            const result<> done = serve_guest(door, **guest, wanted);
            std::cout << "  " << (*guest)->node
                      << (done ? " has the answers and the keys"
                               : " has not joined: " + printable(done.error().text()))
                      << std::endl;
            was_open = door.has_valid_invitation();
        } else if (std::exchange(was_open, door.has_valid_invitation()) && !was_open) {
            std::cout << "  The invitations have expired. Press Ctrl-C, and repeat the command."
                      << std::endl;
        }
    }
}

} // namespace

result<> setup_invitations::start() {
    auto door = invitation::listener::open(wanted_.nodes[0].address);
    result<> done = door.map([](const auto&) {});
    for (const setup::member& each : wanted_.members().subspan(1)) {
        done = done.and_then(
            [&] { return announce_invitation(*door, each.name, invitation_valid_for); });
    }
    const pid_t parent = ::getpid();
    child_ = done ? ::fork() : 0;
    if (!done || child_ != 0) {
        return child_ < 0 ? fail_errno(errno, "cannot wait for the other nodes") : done;
    }
    if (::prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || ::getppid() != parent) {
        ::_exit(1);
    }
    serve_guests(*door, wanted_);
}

setup_invitations::~setup_invitations() {
    if (child_ > 0) {
        ::kill(child_, SIGKILL);
        wait_for_program(child_);
    }
    for (const setup::member& each : wanted_.members()) {
        withdraw_invitation(each.name);
    }
}

} // namespace lockstep::daemon
