#include "daemon/lockstepd/configuration_watch.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include "agent/drbdadm/handlers.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "kernel/base/drbd_mode.hpp"

namespace lockstep::daemon {

namespace {

// The stamps miss a handler's program, and a directory from which no file was included. The
// manual promises that a new fault shows within 15 s.
constexpr arbiter::instant reread_interval = 10 * supervision::second;
constexpr arbiter::instant reread_interval_with_faults = 3 * supervision::second;

// Only the place is given, because a parse error may quote a secret, and monitors show this text.
std::string why_unusable(const drbdadm::node_configuration& read, const std::string& file) {
    const auto& all = read.found.all();
    const auto first =
        std::ranges::find(all, config::severity::error, &config::diagnostic::severity);
    if (first == all.end()) {
        return file + " lacks the resource or this host";
    }
    return first->place.empty() ? file + " cannot be read"
                                : "drbd.conf has an error at " + first->place;
}

bool waits_for_fence_peer(const config::resource& resource) {
    const auto is_stonith = [](const config::option_list& list) {
        const config::option* const policy = config::find_last_option(list, "fencing");
        return policy != nullptr && policy->value == "resource-and-stonith";
    };
    return is_stonith(resource.net_options) ||
           std::ranges::any_of(resource.me->volumes, is_stonith, &config::volume::disk_options);
}

std::optional<std::string> fence_peer_problem(const config::resource& resource) {
    if (!waits_for_fence_peer(resource)) {
        return std::nullopt;
    }
    const config::option* const handler = config::find_option(resource.handlers, "fence-peer");
    if (handler == nullptr) {
        return "drbd.conf has no fence-peer handler";
    }
    const std::string program = drbdadm::handler_program(handler->value.value_or(""));
    if (!program.empty() && !drbdadm::can_be_run(program)) {
        return fmt::format("the fence-peer handler {} cannot be run", program);
    }
    return std::nullopt;
}

} // namespace

void configuration_watch::poll(std::set<std::string> resources, arbiter::instant now) {
    const auto look = [file = file_, known = known_, resources = std::move(resources), now] {
        std::set<std::string> running = resources;
        std::erase_if(running, [](const std::string& each) { return !drbdadm::may_be_up(each); });
        findings found{known.paths, drbdadm::node_name() + stamps_of(known.paths),
                       std::move(running)};
        if (found.stamps == known.stamps && found.running == known.running && now < known.due_at) {
            return known;
        }
        examine(file, found);
        found.due_at = now + (found.faults.empty() ? reread_interval : reread_interval_with_faults);
        return found;
    };
    if (!reading_.is_running()) { // if it cannot start, the next poll tries again
        reading_.run(look, [this](findings found) { known_ = std::move(found); });
    }
}

std::string stamps_of(const std::set<std::string>& paths) {
    std::string all;
    for (const std::string& path : paths) {
        struct stat status = {};
        ::stat(path.c_str(), &status); // a missing file has zeroes
        all += fmt::format("{} {} {}.{}\n", status.st_ino, status.st_size, status.st_ctim.tv_sec,
                           status.st_ctim.tv_nsec);
    }
    return all;
}

void configuration_watch::examine(const std::string& file, findings& into) {
    const std::string node = drbdadm::node_name();
    const drbdadm::node_configuration read = drbdadm::read_as_handler(file, node);
    into.paths = {file, drbd_mode_file};
    for (const auto& each : read.doc.files) {
        into.paths.insert({each->path, each->path.substr(0, each->path.rfind('/') + 1)});
    }
    if (const auto saved =
            read.found.usable() ? drbdadm::save_last_valid(read.doc, true) : result<>{};
        !saved) {
        into.faults.push_back({"configuration", "", saved.error().what,
                               "Check that " + saved.error().where + " is writable there",
                               supervision::severity::degraded});
    }
    drbdadm::last_valid_copies copies(node);
    for (const std::string& name : into.running) {
        const config::resource* in_effect = read.find(name);
        if (in_effect == nullptr) {
            in_effect = copies.find(name, file);
            into.faults.push_back(
                {"configuration", name,
                 why_unusable(read, file) + (in_effect != nullptr
                                                 ? ", so its last valid version is in use"
                                                 : ", so no handler can run"),
                 fmt::format("Correct the file; drbdadm dump {} there shows the error", name),
                 in_effect != nullptr ? supervision::severity::degraded
                                      : supervision::severity::failed});
        }
        if (const auto problem =
                in_effect != nullptr ? fence_peer_problem(*in_effect) : std::nullopt) {
            into.faults.push_back({"fence-handler", name,
                                   *problem + ", so writes would freeze when a peer is lost",
                                   "Correct the handlers section of drbd.conf there"});
        }
    }
}

} // namespace lockstep::daemon
