#include "kernel/replica/core/disk/disks.hpp"

#include <array>
#include <cstring>
#include <utility>

#include <fmt/format.h>

#include "kernel/replica/core/application/write_path.hpp"
#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

static void report_detached(volume& target) {
    for (auto& each : std::exchange(target.waiting_detached, {})) {
        each(true);
    }
}

void disk_management::io_error(volume& target, failed_operation what, std::uint64_t sector,
                               int error) {
    if (target.disk == nullptr || target.state.disk <= disk::failed) {
        return; // a consequence of the first error
    }
    for (peer_volume* each : target.at) {
        each->remote_log.end();
        each->held_log.invalidate();
    }
    constexpr std::array names{"READ", "WRITE", "FLUSH"};
    context_.log(log_level::error, target,
                 fmt::format("local {} IO error at sector {}: {}",
                             names.at(static_cast<std::size_t>(what)), sector,
                             std::strerror(error)));
    const bool passes_on = target.options.on_io_error == options::on_io_error::pass_on;
    if (passes_on && context_.plane->disks.pass_error_on(target, what, sector)) {
        return;
    }
    target.io_error_seen = true;
    force_state(target, change_to(disk::failed));
}

void disk_management::metadata_error(volume& target, std::string_view what, int error) {
    if (target.disk == nullptr || target.state.disk <= disk::failed) {
        return;
    }
    context_.log(log_level::error, target,
                 fmt::format("meta data IO error, {}: {}. Detaching.", what, std::strerror(error)));
    target.io_error_seen = true;
    force_state(target, change_to(disk::failed));
}

void disk_management::timed_out(volume& target) {
    const std::string why =
        fmt::format("the backing device did not answer within {}.{} s (disk-timeout)",
                    target.options.disk_timeout_ds / 10, target.options.disk_timeout_ds % 10);
    if (target.attaching != nullptr) {
        give_up_attach(target, why);
        return;
    }
    if (target.disk == nullptr || target.detach_forced) {
        return;
    }
    context_.log(log_level::error, target, why + ". Detaching.");
    target.io_error_seen = true;
    target.detach_forced = true;
    if (target.state.disk > disk::failed) {
        force_state(target, change_to(disk::failed));
    } else if (!target.failing_handler) {
        store_before_detach(target); // it hangs while its last metadata is stored
    }
}

void disk_management::give_up_attach(volume& target, const std::string& why) {
    fail_attach(
        target,
        {why, {}, "look at the kernel's log for the backing device", format::attach_error::md_io});
}

void disk_management::detach(volume& target, bool force, on_outcome done) {
    if (target.disk == nullptr) {
        outcome nothing;
        nothing.code = static_cast<int>(verdict::nothing_to_do);
        done(nothing);
        return;
    }
    // Released at the end of the event at the earliest: first come the consequences of Failed, by
    // which whoever waits for the disk goes on without it.
    const auto wait_released = [done](volume& failing) {
        if (failing.disk == nullptr) {
            done({});
            return;
        }
        failing.waiting_detached.push_back([done](bool) { done({}); });
    };
    if (force && target.attaching != nullptr) {
        give_up_attach(target, "the disk was detached by force while it was being attached");
        done({});
        return;
    }
    if (force) {
        const bool failed_already = target.state.disk == disk::failed;
        target.detach_forced = true;
        force_state(target, change_to(disk::failed));
        if (failed_already) {
            // Those that were left to the disk until now are not waited for any longer.
            write_path_.disk_given_up(target);
            peer_writes::disk_given_up(target);
        }
        // Behind what the change itself has put off: whoever uses the disk lets go of it first.
        context_.defer(target.while_present(wait_released));
        return;
    }
    context_.plane->disks.detach(
        target, [this, number = target.number, done, wait_released](const outcome& result) {
            volume* const found = context_.find(number);
            found != nullptr&& result.ok ? wait_released(*found) : done(result);
        });
}

void disk_management::disk_failed(volume& target) {
    if (target.disk == nullptr) {
        return;
    }
    // Nothing is stored: the bitmap in memory may not have been read yet.
    if (target.attaching != nullptr) {
        give_up_attach(target, "the disk was detached while it was being attached");
        report_detached(target);
        return;
    }
    moves_.disk_failed(target);
    const bool call_handler = target.io_error_seen && target.options.on_io_error ==
                                                          options::on_io_error::call_local_io_error;
    if (!call_handler) {
        store_before_detach(target);
        return;
    }
    // Before the peer is told; whatever the handler says, the disk goes.
    target.failing_handler = true;
    helpers_.call_for_volume("local-io-error", target,
                             target.while_present([this](volume& found, int) {
                                 if (std::exchange(found.failing_handler, false)) {
                                     store_before_detach(found);
                                     write_path_.state_moved(found); // go() held them back
                                 }
                             }));
}

void disk_management::store_before_detach(volume& target) {
    context_.plane->disks.before_release(target);
    write_path_.disk_given_up(target);
    peer_writes::disk_given_up(target);
    if (target.disk == nullptr) {
        return;
    }
    if (target.detach_forced) {
        maybe_release(target);
        return;
    }
    // The last chance to store what is known: bits that were set stay set.
    target.storing_last = true;
    target.disk->store_bitmap(target.while_present([this](volume& found, bool stored) {
        if (found.disk == nullptr) {
            return;
        }
        if (!stored) {
            // What the bitmap on disk says is too little: nothing less than everything will do.
            found.disk->set_flags(found.disk->super.flags | format::md_flag::full_sync);
        }
        found.disk->store_superblock(found.while_present([this](volume& again, bool) {
            again.storing_last = false;
            maybe_release(again);
        }));
    }));
}

void disk_management::maybe_release(volume& target) {
    if (target.state.disk != disk::failed || target.disk == nullptr || target.failing_handler ||
        target.attaching != nullptr) {
        return;
    }
    if (!target.detach_forced) {
        if (target.storing_last || target.disk->outstanding() > 0) {
            return;
        }
        if (!target.flushed_last) {
            // The peer may count on what it was told is written.
            target.flushed_last = true;
            target.disk->flush_last([this](bool stored) {
                if (!stored) {
                    for (peer* each : context_.peers) {
                        each->epochs.disk_lost();
                    }
                }
            });
            return;
        }
    } else {
        for (peer* each : context_.peers) {
            each->epochs.disk_lost();
        }
    }
    context_.bury(std::move(target.disk));
    target.log_suspended = false;
    target.prepares_detach = false;
    force_state(target, change_to(disk::diskless));
    report_detached(target);
    write_path_.state_moved(target);
}

} // namespace lockstep::replica
