#include "kernel/engine_target.hpp"

#include <algorithm>
#include <utility>

#include "kernel/control/binding/commands.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::engine {

using control::command;
using control::reply;
using control::request;

namespace {

constexpr host::instant polite_down_max = 2 * host::second;
constexpr host::instant keeper_silence_max = 8 * host::second;

reply in_use(const std::string& who) {
    reply out;
    out.ok = false;
    out.is_state_change = true;
    out.code = static_cast<int>(state::verdict::device_in_use);
    out.text = std::string(state::text(state::verdict::device_in_use));
    out.remedy = std::string(state::remedy(state::verdict::device_in_use));
    out.info = {"in use: " + who};
    return out;
}

} // namespace

control::snapshot target::look() const {
    control::snapshot seen = inner_.look();
    for (const auto& each : log_.lines()) {
        seen.log.push_back({each.time_us, std::string(each.text())});
    }
    seen.fence_peer_failures = fence_peer_failures_;
    seen.tracks_written_options = true;
    seen.lacks_io_uring = !loop_.has_io_uring();
    keeper_.probe();
    if (keeper_.is_gone()) {
        seen.keeper_fault = "has died";
    } else {
        seen.keeper_pid = static_cast<std::uint32_t>(keeper_.pid());
        seen.keeper_fault = keeper_.silent_for() > keeper_silence_max ? "does not answer" : "";
        seen.keeper_silent_ms =
            static_cast<std::uint32_t>(keeper_.silent_for() / host::millisecond);
    }
    return seen;
}

// A command that follows the last close must find the node Secondary, as it does with DRBD.
void target::execute(const request& what, on_reply done) {
    const replica::resource_status now = resource_.status();
    // After a migration, allow-two-primaries can be cleared only once the source is Secondary.
    const bool asks_peers = what.what == command::net_options && now.resource.auto_promote;
    if ((what.force && what.what != command::disconnect) || what.what == command::check_peer ||
        !(now.is_auto_promoted || asks_peers)) {
        dispatch(what, std::move(done));
        return;
    }
    resource_.check_openers([this, what, done = std::move(done)] { dispatch(what, done); },
                            asks_peers);
}

void target::dispatch(const request& what, on_reply done) {
    switch (what.what) {
    case command::primary:
        begin([this, what, done = std::move(done)] { promote(what, done); });
        break;
    case command::down:
        if (what.force) {
            force_down(std::move(done));
        } else {
            begin([this, what, done = std::move(done)] { demote(what, done); });
        }
        break;
    case command::secondary:
        begin([this, what, done = after_placeholders(std::move(done))] { demote(what, done); });
        break;
    case command::del_minor:
        if (const auto now = resource_.status();
            now.resource.auto_promote && now.role != state::role::primary) {
            begin([this, what, done = std::move(done)] { run_without_devices(what, done); });
        } else {
            inner_.execute(what, std::move(done));
        }
        break;
    case command::set_node_id:
    case command::new_minor:
    case command::attach:
        inner_.execute(what, after_placeholders(std::move(done)));
        break;
    case command::resize:
        inner_.execute(what, [this, minor = what.minor, done = std::move(done)](const reply& end) {
            resizes_.finish(minor, end, done);
        });
        break;
    case command::rename_resource:
        begin([this, name = what.new_name, done = std::move(done)] {
            calls_.rename(name, [this, done](const result<>& renamed) {
                done(renamed ? reply{} : control::to_reply(renamed.error()));
                ended();
            });
        });
        break;
    case command::take_snapshot:
        snapshots_.take(what, inner_.look(), std::move(done));
        break;
    case command::end_snapshot: {
        const result<> was_valid = snapshots_.end(what.snapshot_id);
        done(was_valid ? reply{} : control::to_reply(was_valid.error()));
        break;
    }
    case command::restart_fence_handlers:
        helpers_.cancel_unlimited(); // they fail, and so are called again
        resource_.repeat_failed_fencing();
        done({});
        break;
    case command::resource_options:
        inner_.execute(what, [this, had_it = resource_.status().resource.auto_promote,
                              done = std::move(done)](const reply& end) {
            if (end.ok) {
                calls_.options_changed();
            }
            if (had_it == resource_.status().resource.auto_promote) {
                done(end);
            } else {
                volumes_.follow([done, end](const result<>&) { done(end); });
            }
        });
        break;
    default:
        inner_.execute(what, std::move(done));
    }
}

target::on_reply target::after_placeholders(on_reply done) {
    if (const control::snapshot now = inner_.look();
        !now.is_drbd_9_mode && !now.options.auto_promote) {
        return done;
    }
    return [this, done = std::move(done)](const reply& end) {
        volumes_.follow([done, end](const result<>&) { done(end); });
    };
}

void target::force_down(on_reply done) {
    waiting_forced_.push_back(std::move(done));
    if (waiting_forced_.size() > 1) {
        return;
    }
    volumes_.withdraw(true, [this](const std::string&) {
        loop_.set_timer(patience_, loop_.now() + polite_down_max);
        request what;
        what.what = command::down;
        inner_.execute(what, [this](const reply& end) {
            if (end.ok) {
                torn_down(end);
            } else {
                tear_down();
            }
        });
    });
}

void target::forced_demotion::run(host::deferred& self) {
    target& of = static_cast<forced_demotion&>(self).of;
    if (const control::snapshot now = of.inner_.look(); now.fails_io && !now.volumes.empty()) {
        request what;
        what.what = command::secondary;
        what.minor = now.volumes.front().minor;
        what.force = true;
        of.execute(what, [](const reply&) {});
    }
}

void target::tear_down() {
    if (tearing_down_) {
        return;
    }
    tearing_down_ = true;
    request what;
    what.what = command::down;
    what.force = true;
    inner_.execute(what, [this](const reply& end) { torn_down(end); });
}

void target::torn_down(const reply& end) {
    tearing_down_ = true;
    loop_.clear_timer(patience_);
    for (const on_reply& done : std::exchange(waiting_forced_, {})) {
        done(end);
    }
}

void target::begin(std::function<void()> step) {
    if (busy_) {
        waiting_.push_back(std::move(step));
        return;
    }
    busy_ = true;
    step();
}

void target::ended() {
    busy_ = false;
    if (!waiting_.empty()) {
        const auto next = std::move(waiting_.front());
        waiting_.pop_front();
        begin(next);
    }
}

void target::promote(const request& what, const on_reply& done) {
    inner_.execute(what, [this, done](const reply& end) {
        if (!end.ok) {
            done(end);
            ended();
            return;
        }
        volumes_.replace_stale();
        volumes_.follow([this, done, end](const result<>& published) {
            if (!published && !volumes_.any_published()) {
                take_back(published.error(), done);
                return;
            }
            reply told = end;
            if (!published) {
                // Primary all the same: others of its volumes may be in use.
                told.info.push_back(published.error().text());
            }
            done(told);
            ended();
        });
    });
}

// A Primary that nobody can reach would only keep the other node from becoming one.
void target::take_back(const error& why, const on_reply& done) {
    request what;
    what.what = command::secondary;
    inner_.execute(what, [this, why, done](const reply&) {
        reply told;
        told.ok = false;
        told.text = "The device can not be made: " + why.what;
        told.remedy = why.remedy;
        if (!why.where.empty()) {
            told.info.push_back(why.where);
        }
        done(told);
        ended();
    });
}

void target::demote(const request& what, const on_reply& done) {
    const replica::resource_status now = resource_.status();
    const auto keeping_devices = [this, what, done] {
        inner_.execute(what, [this, done](const reply& end) {
            done(end);
            ended();
        });
    };
    if (what.what == command::down || !now.resource.auto_promote) {
        run_without_devices(what, done);
    } else if (what.force || now.role != state::role::primary) {
        keeping_devices();
    } else {
        resource_.check_openers([this, what, done, keeping_devices] {
            std::ranges::any_of(resource_.status().volumes, &replica::volume_status::may_be_open)
                ? run_without_devices(what, done)
                : keeping_devices();
        });
    }
}

void target::run_without_devices(const request& what, const on_reply& done) {
    const on_reply finish = [this, done](const reply& end) {
        done(end);
        volumes_.release();
        ended();
    };
    volumes_.withdraw(
        what.force,
        [this, what, finish](const std::string& user) {
            user.empty() ? inner_.execute(what, finish) : finish(in_use(user));
        },
        what.what == command::del_minor ? std::optional(what.minor) : std::nullopt);
}

} // namespace lockstep::engine
