// The files that have the name of the resource: where they are, who removes them after a crash, and
// how rename-resource moves them.
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <utility>

#include "kernel/engine_process.hpp"

namespace lockstep::engine {

namespace {

constexpr int code_name_taken = 161;
constexpr int code_cannot_rename = 162;
constexpr std::uint32_t rename_limit_ms = 10'000;

std::string runtime_key(const std::string& resource) {
    return "runtime directory of " + resource;
}

// The keeper's: an engine that has died leaves no socket, and no minor that looks taken.
void remove_runtime(host::keeper_job& job) {
    const control::runtime_directory runtime(job.argument(0));
    const std::string& resource = job.argument(1);
    for (const std::uint32_t minor : runtime.minors()) {
        if (runtime.resource_of_minor(minor) == resource) {
            runtime.unlink_minor(minor, resource);
        }
    }
    ::unlink((runtime.resource_directory(resource) + "/nbd").c_str());
    runtime.remove(resource);
    job.forget(runtime_key(resource));
}

void remember_runtime(host::keeper_job& job) {
    job.remember(runtime_key(job.argument(1)), "tidy-runtime", {job.argument(0), job.argument(1)});
}

// Arguments: the runtime directory, the new and the old name, and pairs of undo files.
void rename_runtime(host::keeper_job& job) {
    remember_runtime(job);
    job.forget(runtime_key(job.argument(2)));
    for (std::size_t at = 3; !job.argument(at).empty(); at += 2) {
        (void)std::rename(job.argument(at).c_str(), job.argument(at + 1).c_str()); // mostly absent
    }
}

} // namespace

std::span<const host::keeper_operation> process::runtime_operations() {
    static const std::array all{host::keeper_operation{"tidy-runtime", remove_runtime},
                                host::keeper_operation{"remember-runtime", remember_runtime},
                                host::keeper_operation{"rename-runtime", rename_runtime}};
    return all;
}

std::string process::claim_of(const std::string& resource) {
    return "resource-" + control::encode_name(resource);
}

std::string process::recovery_note_path() const {
    return runtime_.root() + "/claims/" + resource_claim_ + ".recovery";
}

std::string process::in_sync_note_path() const {
    return runtime_.root() + "/claims/" + settings_.resource + ".in-sync";
}

std::string process::nbd_socket_path() const {
    return runtime_.resource_directory(settings_.resource) + "/nbd";
}

std::string process::undo_prefix_of(const std::string& resource) const {
    return settings_.undo_directory + "/undo-" + resource + "-";
}

result<> process::claim_new_name(const std::string& name) {
    if (const auto problem = control::name_problem(name); !problem.empty()) {
        return fail(std::string(problem), name, "Choose another name.", code_cannot_rename);
    }
    if (runtime_.control_socket(name).size() >= sizeof sockaddr_un::sun_path) {
        return fail("The path of the control socket would be too long", name,
                    "Choose a shorter name.", code_cannot_rename);
    }
    return claims_.take(claim_of(name), code_name_taken);
}

void process::call_rename(const std::string& from, const std::string& to, host::on_answer done) {
    std::vector<std::string> arguments{runtime_.root(), to, from};
    for (const auto& [volume, device] : devices_) {
        arguments.push_back(undo_prefix_of(from) + std::to_string(volume));
        arguments.push_back(undo_prefix_of(to) + std::to_string(volume));
    }
    keeper_->call({"rename-runtime", std::move(arguments), {}, rename_limit_ms}, std::move(done));
}

// The keeper is asked first, because one of an earlier release would go on with the old name.
void process::rename(const std::string& name, const on_done& done) {
    if (name == settings_.resource) {
        done({});
        return;
    }
    if (auto claimed = claim_new_name(name); !claimed) {
        done(std::move(claimed));
        return;
    }
    call_rename(settings_.resource, name, [this, name, done](const host::keeper_answer& answer) {
        const result<> moved =
            answer.ok() ? runtime_.rename(settings_.resource, name)
                        : fail("The keeper can not rename the resource: " + answer.sentence, {},
                               "Take the resource down, and bring it up with the new name.",
                               code_cannot_rename);
        if (moved) {
            take_name(name, done);
            return;
        }
        call_rename(name, settings_.resource, [this, name, moved, done](const auto&) {
            claims_.release(claim_of(name));
            done(moved);
        });
    });
}

void process::take_name(const std::string& name, on_done done) {
    note(host::log_severity::notice, settings_.resource + ": renamed to " + name);
    changed(); // what has happened until now is reported with the old name
    const std::string old_name = std::exchange(settings_.resource, name);
    *std::find(settings_.command.begin() + 1, settings_.command.end(), old_name) = name;
    claims_.release(std::exchange(resource_claim_, claim_of(name)));
    claims_.rename_holder(name);
    resource_->rename(name);
    recovery_note_.move_to(recovery_note_path());
    keep_recovery_note();
    std::vector<std::string> for_keeper{name, recovery_note_.path()};
    for_keeper.insert(for_keeper.end(), settings_.command.begin(), settings_.command.end());
    keeper_->hold(host::held_new_name, std::move(for_keeper),
                  {claims_.descriptor(resource_claim_)});
    ports_->note().move_to(in_sync_note_path());
    ports_->helpers().rename_resource(name);
    ports_->disks().set_undo_prefix(undo_prefix_of(name));
    server_->moved_to(runtime_.control_socket(name));
    server_->clients().renamed(name);
    front_ends_->rename(name, nbd_socket_path(), std::move(done));
}

} // namespace lockstep::engine
