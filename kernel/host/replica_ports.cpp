#include "kernel/host/replica_ports.hpp"

#include <sys/random.h>

#include <cerrno>
#include <ctime>
#include <utility>

#include "kernel/base/check.hpp"

namespace lockstep::host {

log_severity severity_of(replica::log_level level) {
    switch (level) {
    case replica::log_level::error:
        return log_severity::error;
    case replica::log_level::warning:
        return log_severity::warning;
    case replica::log_level::notice:
        return log_severity::notice;
    case replica::log_level::info:
        return log_severity::info;
    case replica::log_level::debug:
        break;
    }
    return log_severity::debug;
}

replica_ports::replica_ports(const parts& use, port_hooks& hooks)
    : loop_(use.loop), log_(use.log), hooks_(hooks),
      helpers_(use.companion, use.helpers,
               [this](replica::log_level level, const std::string& text) { log(level, text); }),
      disks_(use.loop, use.companion, use.claims, use.disks,
             [this](replica::disk_request& request, int error) {
                 if (error != 0) {
                     ++disk_errors_[request.volume];
                 }
                 if (resource_ != nullptr) {
                     resource_->disk_done(request, error);
                 }
             }),
      tls_(use.loop, use.companion,
           [this](const std::string& text) { log(replica::log_level::warning, text); }),
      marks_(use.claims.directory()), turns_(use.claims.directory()), note_(use.note),
      faults_(use.faults) {}

replica_ports::~replica_ports() {
    disconnect();
    loop_.remove(ended_);
}

void replica_ports::connect_to(replica::resource& resource) {
    resource_ = &resource;

    loop_.set_deadline_source(this);
}

replica::link_ports& replica_ports::link_to(replica::peer_id peer) {
    const auto [found, is_new] = links_.try_emplace(
        peer, loop_, [this](replica::log_level level, std::string_view text) { log(level, text); });
    if (is_new) {
        found->second.wire().enable_tls(tls_);
    }
    for (auto& [id, other] : links_) {
        if (is_new && id != peer) {
            found->second.wire().share_ports_with(other.wire());
        }
    }
    return found->second;
}

// A peer asks for its link while it is being made. It is there before the link gets addresses.
peer_link& replica_ports::wire(replica::peer_id peer) {
    if (resource_ != nullptr) {
        links_.at(peer).connect_to(resource_->peer(peer));
    }
    return links_.at(peer).wire();
}

void replica_ports::quiesce_links() {
    for (auto& [id, each] : links_) {
        each.wire().quiesce();
    }
}

void replica_ports::submit(replica::disk_request& request) {
    if (faults_.active()) {
        if (const auto kind = faults_.strike(request, random_number())) {
            if (told_faults_.pass(loop_.now())) {
                log(replica::log_level::warning, "***Simulating " + std::string(*kind) +
                                                     " failure (volume " +
                                                     std::to_string(request.volume) + ", fault " +
                                                     std::to_string(faults_.count()) + ")");
            }
            disks_.fail_request(request);
            return;
        }
    }
    disks_.submit(request);
}

void replica_ports::show_minor_busy(std::uint32_t minor, bool busy) {
    if (!marks_.show(minor, busy)) {
        log(replica::log_level::warning,
            "other resources can't be told whether minor " + std::to_string(minor) +
                " syncs: those with resync-after " + std::to_string(minor) + " will not wait");
    }
}

bool replica_ports::take_resync_turn(replica::volume_number volume, bool is_long) {
    return turns_.take(
        volume, [this, volume] { return physical_disk_of(disks_.data_path(volume)); }, is_long,
        loop_.now());
}

void replica_ports::disconnect() {
    resource_ = nullptr;
    loop_.set_deadline_source(nullptr);
    for (auto& [id, each] : links_) {
        each.disconnect();
    }
}

std::uint64_t replica_ports::random_number() {
    if (random_left_ == 0) {
        const ssize_t got = ::getrandom(random_.data(), sizeof random_, 0);
        LOCKSTEP_CHECK(got == static_cast<ssize_t>(sizeof random_));
        random_left_ = random_.size();
    }
    // Each number is used once and not kept: some become keys of an authentication.
    return std::exchange(random_[--random_left_], 0);
}

std::uint64_t replica_ports::unix_time() const {
    return static_cast<std::uint64_t>(std::time(nullptr));
}

void replica_ports::save_before_overwriting(replica::volume_number volume, std::uint64_t sectors,
                                            const replica::bitmap& changed) {
    disks_.start_undo(volume, random_number(), sectors, changed,
                      [this](const std::string& text) { log(replica::log_level::warning, text); });
}

std::uint64_t replica_ports::save_for_rollback(replica::volume_number volume, std::uint64_t id,
                                               std::uint64_t sectors, bool is_new) {
    return disks_.start_rollback(
        volume, id, sectors, is_new,
        [this](const std::string& text) { log(replica::log_level::warning, text); },
        [this, volume] {
            if (resource_ != nullptr) {
                resource_->rollback_failed(volume);
            }
        });
}

void replica_ports::release_disk(replica::volume_number volume) {
    disks_.close(volume);
    hooks_.disk_released(volume);
}

// The replica may end a request from inside submit(); its owner hears of it later.
void replica_ports::io_done(replica::io_request& request, int error) {
    request.first_error = error;
    request.next = nullptr;
    (ended_.last != nullptr ? ended_.last->next : ended_.first) = &request;
    ended_.last = &request;
    loop_.defer(ended_);
}

void replica_ports::ended_requests::deliver(deferred& self) {
    auto& own = static_cast<ended_requests&>(self);
    replica::io_request* due = std::exchange(own.first, nullptr);
    own.last = nullptr;
    while (due != nullptr) {
        replica::io_request& one = *std::exchange(due, due->next);
        one.next = nullptr;
        own.of.hooks_.io_done(one, one.first_error);
    }
}

std::optional<replica::disk_properties> replica_ports::measure_disk(replica::volume_number volume) {
    const auto measured = disks_.measure(volume);
    return measured ? std::optional(*measured) : std::nullopt;
}

void replica_ports::size_changed(replica::volume_number volume, std::uint64_t /*sectors*/) {
    hooks_.size_changed(volume);
}

void replica_ports::role_changed(state::role /*role*/) {
    hooks_.role_changed();
}

void replica_ports::run_helper(const replica::helper_call& call) {
    hooks_.helper_called(call);
    helpers_.run(call, hooks_.facts_for_helper(call), [this, call](int exit_code) {
        hooks_.helper_ended(call, exit_code);
        if (resource_ != nullptr) {
            resource_->helper_done(call.id, exit_code);
        }
    });
}

void replica_ports::log(replica::log_level level, std::string_view text) {
    log_.put(severity_of(level), text);
}

// --- events of time ---

instant replica_ports::next_deadline() const {
    return resource_ != nullptr ? resource_->next_deadline() : never;
}

void replica_ports::expire() {
    if (resource_ != nullptr) {
        resource_->expire();
    }
}

} // namespace lockstep::host
