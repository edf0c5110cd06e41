#include "daemon/cli/lockstep_setup/joining/join_command.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <iostream>
#include <thread>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/handlers.hpp"
#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/installed.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/actions/copy_passes.hpp"
#include "daemon/cli/lockstep_setup/joining/admission.hpp"
#include "daemon/cli/lockstep_setup/setup_command.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/setup/commissioning.hpp"
#include "daemon/cli/setup/interview.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/config/ip_address.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

struct join_state {
    std::string identity{}; // of the invitation
    join_offer offer{};
    std::vector<node_file> files{}; // until they are written
    bool is_done = false;

    LOCKSTEP_FIELDS(join_state, identity, offer, files, is_done)
};

class joining_node {
public:
    joining_node(const join_options& how, const invitation::token& token, nlohmann::json& report)
        : how_(how.change), token_(token), report_(report),
          state_(read_file_unchanged(state_file())
                     .and_then([](const std::string& text) {
                         return value_in<join_state>(json_in(text));
                     })
                     .value_or(join_state{})) {}

    result<> run() {
        const bool is_repeated = state_.identity == token_.identity();
        if (how_.is_dry_run && how_.as_json) {
            report_ = {{"changes", !is_repeated || !state_.is_done}, {"text", ""}};
        }
        if (is_repeated && (state_.is_done || how_.is_dry_run)) {
            say(state_.is_done ? "Nothing needs to change. This node has joined already.\n"
                               : "An earlier lockstep join has not ended.\n");
            return {};
        }
        if (auto received = is_repeated ? result<>{} : receive(); !received || how_.is_dry_run) {
            return received;
        }
        report_["changed"] = true;
        return write_files()
            .and_then([this] { return is_for_setup() ? finish_setup() : enter_cluster(); })
            .and_then([this] {
                state_.is_done = true;
                return save();
            });
    }

private:
    using kind = invitation::message::kind;

    static std::string state_file() { return setup_files().state_directory + "/joined"; }
    bool is_for_setup() const { return !state_.offer.answers.empty(); }

    void say(const std::string& text) {
        if (how_.is_dry_run && how_.as_json) {
            report_["text"] = report_["text"].get<std::string>() + text;
        } else {
            std::cout << printable(text) << std::flush;
        }
    }

    result<> save() const {
        ::mkdir(setup_files().state_directory.c_str(), 0700);
        return write_node_file({state_file(), {json_text(state_)}});
    }

    result<> receive() {
        auto link = invitation::channel::connect(token_);
        if (!link) {
            return tl::unexpected(link.error());
        }
        const auto accept = [&link] { return link->send({kind::accept}); };
        const bool was_joining = !state_.identity.empty() && !state_.is_done;
        result<> done = link->expect(kind::offer, guest_answers_within)
                            .and_then([](const std::string& text) {
                                return value_in<join_offer>(json_in(text));
                            })
                            .and_then([&](const join_offer& offer) {
                                state_ = {token_.identity(), offer};
                                return check_offer(was_joining);
                            })
                            .and_then(accept)
                            .and_then([&] { return answer_queries(*link); })
                            .and_then([&] {
                                return how_.is_dry_run
                                           ? result<>{}
                                           : accept()
                                                 .and_then([&] { return take_grant(*link); })
                                                 .and_then(accept);
                            });
        if (!done || how_.is_dry_run) {
            link->refuse(done ? "that was a dry run" : done.error().text());
        }
        return done;
    }

    setup_options options_of_setup() const {
        setup_options made{.change = {.is_confirmed = true}};
        for (const setup::question& each : setup::questions_for(made.given)) {
            *each.answer = state_.offer.answers.contains(each.option)
                               ? state_.offer.answers.at(each.option)
                               : "";
        }
        made.given.has_spare_slots = state_.offer.has_spare_slots;
        return made;
    }

    // A member may take part in a further setup of its own cluster. An invitation to join deletes
    // its state, which is right only after an attempt that this cluster has put back.
    result<> check_membership(bool was_joining) const {
        return recorded_cluster().and_then([&](std::uint64_t own) -> result<> {
            const std::uint64_t offered = state_.offer.cluster;
            if (own == 0 || (is_for_setup() ? own == offered
                                            : was_joining && (own == offered || offered == 0))) {
                return {};
            }
            constexpr const char* giving_up = "stop lockstepd, corosync and drbd, and remove";
            const std::string directory = setup_files().state_directory;
            if (!is_for_setup()) {
                return fail("this node has the state of a cluster", directory,
                            fmt::format("if it is to give that up: {} this directory", giving_up));
            }
            const auto first = state_.offer.answers.find("--first");
            return fail(
                "this node is a member of a cluster, and the invitation is that of another one",
                host_,
                fmt::format(
                    "to take a reinstalled node into this cluster, end the setup there, and "
                    "run lockstep invite {} here. If this node is to give its cluster up: "
                    "{} {}",
                    first != state_.offer.answers.end() ? first->second : "NODE", giving_up,
                    directory));
        });
    }

    result<> check_offer(bool was_joining) {
        if (state_.offer.node != host_) {
            return fail(fmt::format("this invitation is for {}, and this node is {}",
                                    state_.offer.node, host_),
                        {}, "paste it on that node; a node's name is what uname -n prints");
        }
        if (auto is_free = check_membership(was_joining); !is_free) {
            return is_free;
        }
        if (is_for_setup()) {
            return setup_plan_text(options_of_setup(), host_).map([this](const std::string& text) {
                say(how_.is_dry_run ? text : "");
            });
        }
        if (!drbdadm::can_be_run("corosync")) {
            return fail("corosync is not installed", host_, install_command("corosync"));
        }
        return read_node{}.run({}).and_then([this](const read_node::answer& own) -> result<> {
            for (const std::string& each : state_.offer.addresses) {
                const auto wanted = settings::ip_address::from_text(each);
                if (wanted && std::ranges::count(own.addresses, wanted,
                                                 settings::ip_address::from_text) == 0) {
                    return fail(
                        fmt::format("the cluster expects this node at {}, which it does not have",
                                    each),
                        host_);
                }
            }
            return {};
        });
    }

    result<> answer_queries(invitation::channel& link) {
        for (;;) {
            const auto got = link.receive(guest_answers_within);
            if (!got || got->what == kind::plan) {
                return got.map([this](const invitation::message& plan) { say(plan.payload); });
            }
            if (auto sent =
                    value_in<node_call>(json_in(got->payload))
                        .and_then([&link](const node_call& call) {
                            return link.send({kind::outcome, run_call_here(call, {}, true)});
                        });
                !sent) {
                return sent;
            }
        }
    }

    result<> take_grant(invitation::channel& link) {
        return link.expect(kind::grant, 3 * guest_answers_within)
            .and_then([](const std::string& text) {
                return value_in<std::vector<node_file>>(json_in(text));
            })
            .map_error([](error why) {
                why.remedy =
                    "this node is unchanged; repeat the command that has printed the invitation";
                return why;
            })
            .and_then([this](std::vector<node_file> files) {
                state_.files = std::move(files);
                return save();
            });
    }

    // The daemon's state can only be that of an earlier attempt, which the cluster has put back.
    result<> write_files() {
        result<> done;
        if (!is_for_setup() && !state_.files.empty()) {
            done =
                (has_systemd() ? run_quietly({"systemctl", "stop", "lockstepd", "corosync"})
                               : result<>{})
                    .and_then([] { return remove_entry(setup_files().state_directory + "/state"); })
                    .and_then(
                        [] { return remove_entry(setup_files().state_directory + "/nodes"); });
        }
        for (const node_file& each : std::exchange(state_.files, {})) {
            const std::string copy = setup_files().state_directory + "/replaced/join" + each.path;
            if (const auto old = read_file_unchanged(each.path);
                old && *old != each.content.bytes) {
                done = done.and_then([&] { return write_node_file({copy, {*old}}); });
            }
            done = done.and_then([&each] { return write_node_file(each); });
        }
        return done.and_then([this] { return save(); });
    }

    result<> finish_setup() const {
        nlohmann::json ignored;
        return set_up(options_of_setup(), host_, ignored);
    }

    result<> enter_cluster() {
        if (!has_systemd()) {
            say("Start corosync and lockstepd on this node.\n");
        }
        return (has_systemd() ? setup::run_all({{"systemctl", "enable", "--now", "corosync",
                                                 "lockstepd", "lockstep-leave"}})
                              : result<>{})
            .and_then([this] { return await_vote(); })
            .and_then(ask_for_places)
            .and_then([this](const daemon_places& places) {
                return change_session(places, "invite " + host_, {}, report_).await_end();
            })
            .map([this] { say(host_ + " is a node of the cluster.\n"); });
    }

    result<> await_vote() {
        say("Waiting for the vote of this node.\n");
        for (const auto deadline = std::chrono::steady_clock::now() + std::chrono::minutes(6);
             std::chrono::steady_clock::now() < deadline;
             std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
            if (const auto cluster = setup::present_status();
                cluster && online_voters(*cluster).contains(host_) && ask_for_open_places()) {
                return {};
            }
        }
        return fail(
            "the cluster has not given this node its vote", host_,
            "lockstep change on another node says why; the firewall must pass corosync's UDP port");
    }

    const change_options& how_;
    const invitation::token& token_;
    nlohmann::json& report_;
    const std::string host_ = drbdadm::node_name();
    join_state state_;
};

} // namespace

result<> join_cluster(const join_options& how, nlohmann::json& report) {
    if (::geteuid() != 0) {
        return fail("only root can join a cluster", {}, "run it as root");
    }
    std::string text = how.invitation;
    if (text == "-") {
        std::cin.width(invitation::token_bytes_max + 1);
        std::cin >> text;
    }
    return invitation::parse_token(text).and_then(
        [&](const invitation::token& token) { return joining_node(how, token, report).run(); });
}

} // namespace lockstep::daemon
