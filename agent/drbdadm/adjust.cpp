#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include <fmt/format.h>

#include "agent/config/unsupported.hpp"
#include "agent/drbdadm/actions.hpp"
#include "agent/drbdadm/difference.hpp"
#include "agent/drbdadm/exit_code.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::drbdadm {

namespace {

bool is_asked(const session& run, std::string_view option) {
    return std::any_of(run.request.passed.begin(), run.request.passed.end(),
                       [&](const setup_option& given) { return given.text == option; });
}

run_outcome show(const session& run, const config::resource& owner) {
    run_request request;
    request.words = run.backend.show(owner);
    request.resource = owner.name;
    request.environment = {fmt::format("{}=yes", options::show_written_variable)};
    request.standard_output = output::capture;
    request.standard_error = output::hide; // it says so if there is no such resource
    request.reports_failure = false;
    request.is_query = true;
    return run.runner.run(request);
}

// FAKE_DRBDSETUP_SHOW names a file that is read in place of the engine's answer.
result<std::string> shown_text(const session& run, const config::resource& owner) {
    if (const char* fake = ::getenv("FAKE_DRBDSETUP_SHOW")) {
        auto text = read_file_unchanged(fake);
        return text ? std::move(text)
                    : fail(fmt::format("FAKE_DRBDSETUP_SHOW: can not read '{}'", fake));
    }
    const run_outcome outcome = show(run, owner);
    if (outcome.timed_out) {
        return fail(
            fmt::format("cannot read the running configuration of resource {}: nothing is changed",
                        owner.name));
    }
    return outcome.code == 0 ? outcome.captured_output : std::string{};
}

// The resource as the engine has it; the document lacks it if it has none. A process for each of
// many is slow, and nothing is changed before all are compared: one answer does for all, unless an
// engine is missing from it.
result<std::shared_ptr<config::document>> running(session& run, const config::resource& owner) {
    constexpr unsigned one_by_one = 8;
    if (run.shows++ == one_by_one && ::getenv("FAKE_DRBDSETUP_SHOW") == nullptr) {
        config::resource all;
        all.name = "all";
        if (const run_outcome said = show(run, all); said.code == 0 && !said.timed_out) {
            run.all_running = read_running(all.name, said.captured_output).value_or(nullptr);
        }
    }
    if (run.all_running != nullptr && run.all_running->unusable.empty()) {
        return run.all_running;
    }
    return shown_text(run, owner).and_then([&](const std::string& text) {
        return read_running(owner.name, text);
    });
}

// Collects the calls; what they refer to lives in the session and in `shown`.
class planner {
public:
    planner(session& run, config::resource& owner, std::shared_ptr<config::document> shown,
            const config::resource* now)
        : run_(run), owner_(owner), shown_(std::move(shown)), now_(now) {}

    void resource(const resource_difference& what) {
        if (what.new_resource) {
            add(stage::prerequisite, "new-resource",
                [](session& run, config::resource& owner) { return make_resource(run, owner); });
        }
        if (what.resource_options) {
            add(stage::resource, "resource-options", [](session& run, config::resource& owner) {
                return call(run, owner, run.backend.new_resource(owner, scope::reset));
            });
        }
    }

    void volume(const volume_difference& what) {
        if (what.detach && what.wanted != nullptr && what.wanted->is_in_mesh &&
            what.wanted->diskless()) {
            command_words words = run_.backend.setup("detach", *what.running);
            words.emplace_back("--diskless");
            add(stage::prerequisite, "detach",
                [words](session& run, config::resource& owner) { return call(run, owner, words); });
        } else if (what.detach) {
            add_for_running("detach", *what.running);
        }
        if (what.remove_minor) {
            add_for_running("del-minor", *what.running);
        }
        if (what.add_minor) {
            add_for_wanted(stage::disk_prerequisite, "new-minor", *what.wanted, make_minor);
        }
        if (what.attach) {
            add_for_wanted(stage::disk, "attach", *what.wanted, attach_disk);
        }
        if (what.disk_options) {
            add_for_wanted(
                stage::disk, "disk-options", *what.wanted,
                [](const session& run, const config::resource& owner, const config::volume& row) {
                    return call(run, owner, run.backend.disk_options(row, scope::reset),
                                patience::medium);
                });
        }
        if (what.resize) {
            add_for_wanted(
                stage::disk, "resize", *what.wanted,
                [](const session& run, const config::resource& owner, const config::volume& row) {
                    return resize_disk(run, owner, row, false);
                });
        }
    }

    // A disk needs to know its peers, also if they are not to be connected yet.
    void peers(bool connects) {
        for (const mesh_step& each : plan_peers(run_, owner_, now_)) {
            if (connects || each.when < stage::net_prerequisite) {
                add(each.when, each.words.at(1), [each](session& run, config::resource& owner) {
                    return call(run, owner, each.words, patience::medium);
                });
            }
        }
    }

    void net(const resource_difference& what) {
        if (what.disconnect) {
            const auto shown = shown_;
            const config::resource* now = now_;
            add(stage::net_prerequisite, "disconnect",
                [shown, now](session& run, config::resource&) {
                    return call(run, *now, run.backend.disconnect(*now));
                });
        }
        if (what.connect) {
            add(stage::net, "connect",
                [](session& run, config::resource& owner) { return connect_peer(run, owner); });
        }
        if (what.net_options) {
            add(stage::net, "net-options", [](session& run, config::resource& owner) {
                return call(run, owner, run.backend.net_options(owner, scope::reset));
            });
        }
    }

private:
    template <class F>
    void add(stage when, const std::string& name, F what) {
        run_.deferred.add(when, owner_.name, name,
                          [&run = run_, &owner = owner_, what] { return what(run, owner); });
    }

    template <class F>
    void add_for_wanted(stage when, const std::string& name, const config::volume& row, F what) {
        add(when, name,
            [&row, what](session& run, config::resource& owner) { return what(run, owner, row); });
    }

    void add_for_running(const std::string& name, const config::volume& row) {
        const auto shown = shown_;
        add(stage::prerequisite, name, [shown, &row, name](session& run, config::resource& owner) {
            return call(run, owner, run.backend.setup(name, row));
        });
    }

    session& run_;
    config::resource& owner_;
    std::shared_ptr<config::document> shown_; // keeps what the collected calls refer to
    const config::resource* now_;
};

} // namespace

int list_if_adjustable(session& run, const subject& on) {
    const auto shown = running(run, *on.owner);
    if (!shown) {
        fmt::print(stderr, "{}: {}\n", run.request.program, shown.error().text());
        return exit_exec_error;
    }
    const config::resource* now = (*shown)->find_resource(on.owner->name);
    if (!compare(*on.owner, now).nothing() ||
        (on.owner->is_mesh() && !plan_peers(run, *on.owner, now).empty())) {
        fmt::print("{}\n", on.owner->name);
    }
    return 0;
}

int perform_adjust(session& run, const subject& on, bool is_retry) {
    if (const auto refused = config::unsupported_options(*on.owner);
        !refused.empty() && !run.dry()) {
        for (const error& why : refused) {
            fmt::print(stderr, "{}\n", why.text());
        }
        return exit_config_invalid;
    }
    auto shown = running(run, *on.owner);
    if (!shown) {
        fmt::print(stderr, "{}: {}\n", run.request.program, shown.error().text());
        return exit_exec_error;
    }
    const config::resource* now = (*shown)->find_resource(on.owner->name);
    const bool runs = now != nullptr && now->me != nullptr;
    if (runs && on.owner->is_mesh() && !now->me->node_id && !is_retry) {
        const int code = number_running_pair(run, *on.owner, *now);
        run.all_running = nullptr;
        return code != 0 || run.dry() ? code : perform_adjust(run, on, true);
    }
    if (runs && (on.owner->is_mesh() ? now->me->node_id != on.owner->me->node_id
                                     : now->connections.size() > 1)) {
        fmt::print(
            stderr,
            "{}: {} can't change its node-id, or change from a mesh to a pair, while it is up\n"
            "Take it down first, or use DRBD 9 mode: see replicas.md in the manual.\n",
            run.request.program, on.owner->name);
        return exit_config_invalid;
    }
    const resource_difference what = compare(*on.owner, now);
    planner plan(run, *on.owner, std::move(*shown), now);
    plan.resource(what);
    if (!is_asked(run, "--skip-disk")) {
        for (const volume_difference& row : what.volumes) {
            plan.volume(row);
        }
    }
    if (on.owner->is_mesh()) {
        plan.peers(!is_asked(run, "--skip-net"));
    } else if (!is_asked(run, "--skip-net")) {
        plan.net(what);
    }
    return 0;
}

} // namespace lockstep::drbdadm
