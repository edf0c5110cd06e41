#include "kernel/engine_volumes.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::engine {

volumes::volumes(host::event_loop& loop, replica::resource& resource,
                 device::front_ends& front_ends, on_error complain)
    : loop_(loop), resource_(resource), front_ends_(front_ends), complain_(std::move(complain)) {}

volumes::~volumes() {
    loop_.remove(later_);
}

void volumes::forget(replica::volume_number volume) {
    published_.erase(volume);
    failed_.erase(volume);
    discard_granularities_.erase(volume);
}

void volumes::set_discard_granularity(replica::volume_number volume,
                                      std::optional<std::uint32_t> bytes) {
    discard_granularities_[volume] = bytes;
    loop_.defer(later_);
}

std::optional<std::uint32_t> volumes::discard_granularity(replica::volume_number volume) const {
    const auto found = discard_granularities_.find(volume);
    return found != discard_granularities_.end() ? found->second : std::nullopt;
}

void volumes::publish_anew(replica::volume_number volume) {
    when_free_.emplace_back([this, volume] {
        if (published_.count(volume) == 0) {
            loop_.defer(later_);
            return;
        }
        replace(volume, false);
    });
    loop_.defer(later_);
}

void volumes::follow(on_done done) {
    failed_.clear();
    if (done) {
        waiting_.push_back(std::move(done));
    }
    loop_.defer(later_);
}

void volumes::later::run(deferred& self) {
    static_cast<later&>(self).of.step();
}

// Asks the front ends for the first thing that is not as it should be; when all is, tells those who
// wait.
void volumes::step() {
    if (busy_) {
        return;
    }
    if (!when_free_.empty()) {
        const auto next = std::move(when_free_.front());
        when_free_.pop_front();
        next();
        return;
    }
    if (held_) {
        return;
    }
    const replica::resource_status status = resource_.status();

    for (const replica::volume_status& volume : status.volumes) {
        if (step_volume(volume, status)) {
            return;
        }
    }
    replaces_stale_ = false;
    const result<> failure = std::exchange(first_failure_, {});
    for (const on_done& done : std::exchange(waiting_, {})) {
        done(failure);
    }
}

static device::volume_properties properties_of(const replica::volume_status& volume,
                                               bool has_auto_promote,
                                               std::optional<std::uint32_t> discard_granularity) {
    // Device-mapper has no empty devices.
    return {.volume = volume.volume,
            .minor = volume.minor,
            .size_bytes =
                std::max<std::uint64_t>(volume.size_sectors * 512, volume.logical_block_bytes),
            .logical_block_bytes = volume.logical_block_bytes,
            .can_discard = discard_granularity ? *discard_granularity != 0 : volume.can_discard,
            .discard_granularity_bytes = discard_granularity,
            .kind = has_auto_promote ? device::device_kind::auto_promoting
                                     : device::device_kind::of_primary};
}

// These are fixed when a device is created, which may be before the attach.
static bool needs_new_device(const device::volume_properties& has,
                             const device::volume_properties& wanted) {
    return has.kind != wanted.kind || has.logical_block_bytes != wanted.logical_block_bytes ||
           (wanted.can_discard && !has.can_discard) ||
           has.discard_granularity_bytes != wanted.discard_granularity_bytes;
}

// True if something was asked.
bool volumes::step_volume(const replica::volume_status& volume,
                          const replica::resource_status& status) {
    const replica::volume_number number = volume.volume;
    const bool primary = status.role == state::role::primary;
    const bool has_auto_promote = status.resource.auto_promote;
    const device::volume_properties wanted =
        properties_of(volume, has_auto_promote, discard_granularity(number));
    const auto known = published_.find(number);
    if (failed_.count(number) != 0) {
        return false;
    }
    if (known == published_.end()) {
        if (has_auto_promote || (primary && volume.size_sectors != 0)) {
            publish(wanted);
            return true;
        }
        busy_ = front_ends_.update_placeholder(
            number, volume.size_sectors * 512, [this](const result<>& how) {
                if (!how) {
                    complain_(how.error());
                }
                step_ended({}); // no promotion or resize fails for that
            });
        return busy_;
    }
    if (has_auto_promote ? volume.is_stale && replaces_stale_ : volume.is_stale || !primary) {
        replace(number, true); // whoever uses it gets errors
        return true;
    }
    if (wanted.size_bytes != known->second.size_bytes && volume.size_sectors != 0) {
        busy_ = true;
        front_ends_.grow(number, wanted.size_bytes, [this, wanted](const result<>& how) {
            if (how) {
                published_[wanted.volume].size_bytes = wanted.size_bytes;
            } else {
                failed_[wanted.volume] = true;
            }
            step_ended(how);
        });
        return true;
    }
    if (!primary && !volume.may_be_open && needs_new_device(known->second, wanted)) {
        replace(number, false);
        return true;
    }
    return false;
}

void volumes::publish(const device::volume_properties& properties) {
    busy_ = true;
    front_ends_.publish(properties, [this, properties](const result<>& how) {
        if (how) {
            published_[properties.volume] = properties;
        } else {
            failed_[properties.volume] = true;
        }
        step_ended(how);
    });
}

// The next step makes the device that is due.
void volumes::replace(replica::volume_number volume, bool force) {
    busy_ = true;
    front_ends_.withdraw(volume, force, [this, volume](device::withdrawal how, const std::string&) {
        if (how == device::withdrawal::done) {
            note_withdrawn(volume);
        } else {
            failed_[volume] = true;
        }
        step_ended({});
    });
}

void volumes::note_withdrawn(replica::volume_number volume) {
    published_.erase(volume);
    resource_.device_removed(volume);
}

void volumes::step_ended(const result<>& how) {
    busy_ = false;
    if (!how) {
        complain_(how.error());
        if (first_failure_) {
            first_failure_ = how;
        }
    }
    loop_.defer(later_);
}

void volumes::withdraw(bool force, on_withdrawn done, std::optional<std::uint32_t> only_minor) {
    held_ = true;
    if (busy_) {
        when_free_.emplace_back([this, force, only_minor, done = std::move(done)] {
            withdraw_next(force, done, only_minor);
        });
        return;
    }
    withdraw_next(force, done, only_minor);
}

void volumes::withdraw_next(bool force, const on_withdrawn& done,
                            std::optional<std::uint32_t> only_minor) {
    const auto next = std::ranges::find_if(published_, [only_minor](const auto& each) {
        return !only_minor || each.second.minor == only_minor;
    });
    if (next == published_.end()) {
        done({});
        return;
    }
    const replica::volume_number number = next->first;
    busy_ = true;
    front_ends_.withdraw(
        number, force,
        [this, number, force, done, only_minor](device::withdrawal how, const std::string& who) {
            busy_ = false;
            if (!when_free_.empty()) {
                loop_.defer(later_);
            }
            if (how == device::withdrawal::in_use && !force) {
                done(who.empty() ? "somebody" : who);
                return;
            }
            note_withdrawn(number);
            withdraw_next(force, done, only_minor);
        });
}

void volumes::release() {
    held_ = false;
    follow();
}

} // namespace lockstep::engine
