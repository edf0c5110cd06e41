#include "daemon/services/containers/project_service.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/containers/kernel_view.hpp"
#include "daemon/services/containers/project_survey.hpp"
#include "daemon/services/facts/node_needs.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::containers {

namespace {

using namespace std::chrono_literals;

// The recipe's start-limit is 300 s, and the reason should reach the journal before it.
constexpr auto health_limit = 270s;

// A check must not start a container again while the project is being stopped.
owned_fd lock_of(const std::string& resource) {
    const std::filesystem::path file = duties_file(resource) + ".lock";
    std::error_code ignored; // a stop must work without the lock too
    std::filesystem::create_directories(file.parent_path(), ignored);
    owned_fd held(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    ::flock(held.get(), LOCK_EX);
    return held;
}

void end_duties(const std::string& resource) {
    const owned_fd held = lock_of(resource);
    ::unlink(duties_file(resource).c_str());
}

} // namespace

result<> project_service::remove_replaceable(const std::vector<container>& all) const {
    return engine_.remove(those(all, [this](const container& each) {
        const auto file = data_in_layer(engine_, each);
        if (file != "") {
            fmt::print("The container {} stays, because {}.\n", each.name,
                       file ? "its own layer has " + daemon::printable_line(*file)
                            : file.error().text());
        }
        return file == "" && store_.has_volumes_of(each);
    }));
}

// After a power loss the old containers are still there, and the engine may have started them.
result<creation> project_service::prepare(const inventory& found,
                                          const project_notes& notes) const {
    if (const auto other = std::ranges::find(found.others, settings_.name, &container::project);
        other != found.others.end()) {
        return fail(
            fmt::format("the project in {} has the name {} too", other->directory, settings_.name),
            other->name, "remove its containers, and give it another name");
    }
    return engine_.run_for({"stop"}, those(found.own, &container::has_process))
        .and_then([this] { return store_.unmount_all(); })
        .and_then([&] { return store_.take(found.own); })
        .and_then([&] { return remove_replaceable(found.own); })
        .and_then([this] { return store_.create_external_volumes(engine_); })
        .and_then([&] { return engine_.try_to_create(invocation_with(notes)); })
        .and_then([&](const creation& made) {
            const std::vector<container>& all = made.found.own;
            return engine_.turn_restarts_off(all)
                .and_then([&] { return check_sources(notes.earlier_sources, all); })
                .and_then([&] { return store_.take(all); })
                .and_then([&] { return store_.mount_all(engine_, all); })
                .map([&made] { return made; });
        });
}

// Compose takes seconds for these questions, so they come when the containers serve already.
result<duties> project_service::note_start(const creation& made, project_notes notes) const {
    duties expected;
    return engine_.read_definition(invocation_with(notes))
        .and_then([&](const definition& wanted) {
            notes.earlier_sources.clear();
            notes.read_files = wanted.read_files;
            return made.of(wanted);
        })
        .and_then([&](const inventory& wanted) {
            for (const container& each : wanted.own) {
                expected[each.role()] = {each.restart_policy};
            }
            return store(duties_file(settings_.resource), expected);
        })
        .and_then([&] { return store(notes_file(settings_), notes); })
        .and_then(
            [this] { return facts::replace_stored_needs(settings_.directory, "lockstep-compose"); })
        .map([&expected] { return expected; });
}

result<> project_service::start() const {
    if (!store_.device()) {
        return fail("this file system is not mounted on this node", settings_.directory);
    }
    const auto notes = load<project_notes>(notes_file(settings_));
    return notes.and_then([this](const project_notes&) { return engine_.list(); })
        .and_then([&](const inventory& found) { return prepare(found, *notes); })
        .and_then([&](const creation& made) {
            return engine_.compose(invocation_with(*notes), {"up", "-d", "--no-recreate"})
                .and_then([&](const std::string&) { return note_start(made, *notes); });
        })
        .and_then([this](duties expected) { return await_health(expected); });
}

result<health> project_service::look(duties& expected) const {
    const auto found = engine_.list();
    auto notes = load<project_notes>(notes_file(settings_));
    if (!found || !notes) {
        return tl::unexpected(found ? notes.error() : found.error());
    }
    health made = examine(found->own, expected);
    const auto ended = those(found->own, [&made](const container& each) {
        return std::ranges::count(made.ended, each.id) != 0;
    });
    for (const container& each : ended) {
        fmt::print("The container {} has ended with {}, and is started again.\n", each.name,
                   each.exit_code);
    }
    const std::set<std::string> answering = answering_ports(found->own);
    if (made.fault.empty() && ended.empty()) {
        made.fault = fault_of_ports(found->own, answering, notes->answered_ports);
    }
    if (!std::ranges::includes(notes->answered_ports, answering)) {
        notes->answered_ports.insert(answering.begin(), answering.end());
        (void)store(notes_file(settings_), *notes); // a full file system is no fault of the project
    }
    return engine_.turn_restarts_off(found->own)
        .and_then([&] { return engine_.run_for({"start"}, ended); })
        .map([&made] { return made; });
}

// A container may end a few times until another one, such as its database, is ready.
result<> project_service::await_health(duties& expected) const {
    const auto deadline = std::chrono::steady_clock::now() + health_limit;
    std::string told;
    for (auto pause = 100ms;; pause = std::min(2 * pause, 1000ms)) {
        const auto found = look(expected);
        if (!found) {
            return tl::unexpected(found.error());
        }
        if (found->fault.empty() && std::ranges::all_of(expected, [](const auto& each) {
                return each.second.ends_in_a_row == 0;
            })) {
            return store(duties_file(settings_.resource), expected);
        }
        if (!found->may_recover || std::chrono::steady_clock::now() > deadline) {
            return fail(found->fault.empty() ? "a container ends again and again" : found->fault);
        }
        if (!found->fault.empty() && std::exchange(told, found->fault) != found->fault) {
            fmt::print("The start waits, because {}.\n", told);
            std::fflush(stdout);
        }
        std::this_thread::sleep_for(pause);
    }
}

result<> project_service::check() const {
    const owned_fd held = lock_of(settings_.resource);
    auto expected = load<duties>(duties_file(settings_.resource));
    const bool has_duties = expected && !expected->empty();
    return expected.and_then([&](duties& its) { return look(its); })
        .and_then([&](const health& found) {
            if (has_duties) {
                (void)store(duties_file(settings_.resource), *expected); // /run may be full
            }
            return found.fault.empty() ? result<>{} : fail(found.fault);
        });
}

// A volume that the project has got since its start moves to the resource now.
result<> project_service::stop() const {
    end_duties(settings_.resource);
    return engine_.list().and_then([this](const inventory& found) {
        const bool is_mounted = store_.device().has_value();
        result<> announced = is_mounted ? store_.announce(found.own) : result<>{};
        return engine_.run_for({"stop"}, those(found.own, &container::has_process))
            .and_then([&] { return announced; })
            .and_then([&] { return is_mounted ? store_.take(found.own) : result<>{}; });
    });
}

result<> project_service::kill() const {
    end_duties(settings_.resource);
    result<> unmounted = store_.unmount_all();
    return engine_.list().and_then([&](const inventory& found) {
        for (const container& each : found.own) {
            if (!each.has_process() && each.exit_code != 0 && each.exit_code < 128) {
                // The removal takes its log along.
                const auto log = daemon::run_to_end(with_errors_as_output(
                    {{engine_.program(), "logs", "--tail=20", each.id}, {}, {}}));
                fmt::print("The container {} has ended with {}:\n{}", each.name, each.exit_code,
                           daemon::printable(log.output));
            }
        }
        // It fails for a container that has just ended, and the next command tells.
        (void)engine_.run_for({"kill"}, those(found.own, &container::has_process));
        return engine_.run_for({"stop", "--time=0"}, those(found.own, &container::has_process))
            .and_then([&] { return unmounted; })
            .and_then([&] { return remove_replaceable(found.own); })
            .and_then([&] {
                // Until `add` has succeeded, the originals may be needed again.
                const bool is_being_added =
                    ::access(original_file(settings_.resource).c_str(), F_OK) == 0;
                return is_being_added ? result<>{} : store_.hide_originals(found);
            });
    });
}

// The resource is not mounted, so it cannot be asked for its volumes. Their directories stay.
result<> project_service::clear_away() const {
    if (!engine_.is_podman() || store_.device()) {
        return {};
    }
    return engine_.list().and_then([this](const inventory& found) {
        return engine_.remove(those(found.own, [this](const container& each) {
            return !each.restart_policy.empty() && each.restart_policy != "on-failure" &&
                   data_in_layer(engine_, each) == "";
        }));
    });
}

} // namespace lockstep::containers
