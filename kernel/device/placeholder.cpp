#include "kernel/device/placeholder.hpp"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "kernel/device/device_node.hpp"
#include "kernel/device/loop_front.hpp"
#include "kernel/device/ublk_front.hpp"

namespace lockstep::device {

placeholder::placeholder(const device_surroundings& around, const volume_names& names,
                         std::uint64_t number_seed)
    : deferred([](deferred& self) { static_cast<placeholder&>(self).take_turn(); }),
      settings_(around.settings), around_{around.loop, around.keeper, *this, around.buffers,
                                          settings_},
      properties_{.volume = names.volume,
                  .minor = names.minor,
                  .read_only = true,
                  .can_discard = true,
                  .number_seed = number_seed,
                  .kind = device_kind::placeholder} {
    settings_.outlives_engine = false;
}

placeholder::~placeholder() {
    around_.loop.remove(*this);
}

void placeholder::show(std::uint64_t size_bytes, const on_done& done) {
    if (front_ != nullptr && !is_in_service_) {
        remove([this, size_bytes, done] { show(size_bytes, done); });
        return;
    }
    shown_with_ = size_bytes;
    // Device-mapper has no empty devices.
    properties_.size_bytes = std::max<std::uint64_t>(size_bytes, request_unit);
    if (front_ != nullptr) {
        front_->resize(properties_.size_bytes, done);
    } else {
        create(settings_.device != device_choice::loop, done);
    }
}

void placeholder::create(bool by_ublk, const on_done& done) {
    front_ = (by_ublk ? make_ublk_front : make_loop_front)(around_, properties_, *this);
    front_->create([this, by_ublk, done](const result<>& made) {
        is_in_service_ = made.has_value();
        if (!made) {
            close_front();
        }
        if (!made && by_ublk && settings_.device == device_choice::automatic) {
            create(false, done);
        } else {
            done(made);
        }
    });
}

void placeholder::remove(const std::function<void()>& then) {
    shown_with_.reset();
    is_in_service_ = false;
    if (front_ == nullptr) {
        then();
        return;
    }
    const auto removed = [this, then](const host::keeper_answer&) {
        close_front();
        then();
    };
    front_->remove(false, [this, removed](const host::keeper_answer& answer) {
        if (answer.ok() && answer.values.at(0) == "done") {
            removed(answer);
            return;
        }
        if (answer.ok()) {
            settings_.warn(
                node_path(settings_.device_directory, properties_.minor) +
                " was opened on the Secondary, and must be opened again: " + answer.values.at(1));
        }
        front_->abort();
        front_->remove(true, removed);
    });
}

void placeholder::close_front() {
    front_->abort();
    closing_.push_back(std::move(front_));
    around_.loop.defer(*this);
}

void placeholder::submit(replica::io_request& asked) {
    refused_.push_back(&asked);
    around_.loop.defer(*this);
}

void placeholder::take_turn() {
    for (replica::io_request* each : std::exchange(refused_, {})) {
        finish(*each, each->op == replica::io_request::operation::flush ? 0 : EIO);
    }
    std::erase_if(closing_, [](const auto& each) { return each->idle(); });
}

void placeholder::front_lost(std::string_view why) {
    if (std::exchange(is_in_service_, false) && settings_.lost) {
        shown_with_.reset();
        settings_.lost(properties_.volume, std::string(why));
    }
}

} // namespace lockstep::device
