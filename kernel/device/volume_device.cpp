#include "kernel/device/volume_device.hpp"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/device/device_node.hpp"
#include "kernel/device/loop_front.hpp"
#include "kernel/device/loop_label.hpp"
#include "kernel/device/ublk_front.hpp"

namespace lockstep::device {

namespace {

// All that follows /dev/, as DRBD has it: volumes of two groups may have the same name.
std::string by_disk_link(const std::string& disk) {
    const std::string path = std::filesystem::path(disk).lexically_normal();
    const std::size_t begin = path.rfind("/dev/", 0) == 0 ? 5 : path.find_first_not_of('/');
    const std::string name = path.substr(std::min(begin, path.size()));
    return name.empty() ? std::string{} : "by-disk/" + name;
}

// The keeper belongs to one resource, and outlives its engines.
std::uint64_t number_seed_of(const host::keeper& keeper, const volume_names& names) {
    return std::hash<std::string>{}(process_identity(keeper.pid())) + names.minor;
}

} // namespace

volume_device::volume_device(device_surroundings surroundings, const volume_names& names,
                             on_lost lost)
    : around_(surroundings), names_(names), lost_(std::move(lost)),
      number_seed_(number_seed_of(around_.keeper, names)),
      placeholder_(around_, names, number_seed_) {
    turn_.device = this;
    turn_.run = [](host::deferred& self) { static_cast<turn&>(self).device->take_turn(); };
}

volume_device::~volume_device() {
    around_.loop.remove(turn_);
}

bool volume_device::idle() const {
    return steps_.empty() && front_ == nullptr && closing_.empty() && placeholder_.idle();
}

block_device_facts volume_device::facts() const {
    return {std::string(shown() ? front_->name() : ""), is_held_};
}

void volume_device::inherit(host::held_item from) {
    inherited_ = std::move(from);
    is_held_ = true;
}

void volume_device::enqueue(step what) {
    steps_.push_back(std::move(what));
    around_.loop.defer(turn_);
}

void volume_device::enqueue_without_placeholder(step what) {
    enqueue([this, what = std::move(what)] { placeholder_.remove(what); });
}

void volume_device::take_turn() {
    std::erase_if(closing_, [](const auto& each) { return each->idle(); });
    if (!step_running_ && !steps_.empty()) {
        step_running_ = true;
        // The step may end, and so leave the queue, before it returns.
        const step first = steps_.front();
        first();
    }
}

void volume_device::step_ended() {
    LOCKSTEP_CHECK(step_running_);
    step_running_ = false;
    steps_.pop_front();
    around_.loop.defer(turn_);
}

std::vector<std::string> volume_device::links() const {
    std::string by_res = "by-res/" + names_.resource;
    if (names_.by_res_has_volume) {
        by_res += '/' + std::to_string(names_.volume);
    }
    std::vector<std::string> all{by_res};
    if (const std::string by_disk = by_disk_link(names_.backing_disk); !by_disk.empty()) {
        all.push_back(by_disk);
    }
    return all;
}

void volume_device::configure(on_done done) {
    enqueue([this, done = std::move(done)] {
        if (inherited_) {
            state_ = state::resting;
            step_ended();
            done({});
            return;
        }
        std::vector<std::string> arguments{around_.settings.device_directory,
                                           std::to_string(names_.minor)};
        const auto all = links();
        arguments.insert(arguments.end(), all.begin(), all.end());
        around_.call("device-configure", std::move(arguments), [this, done](auto answer) {
            if (answer.ok()) {
                state_ = state::resting;
            }
            step_ended();
            done(result_of(answer, "cannot make the device node"));
        });
    });
}

void volume_device::remove(on_done done) {
    enqueue_without_placeholder([this, done = std::move(done)] {
        std::vector<std::string> arguments{around_.settings.device_directory,
                                           std::to_string(names_.minor)};
        const auto all = links();
        arguments.insert(arguments.end(), all.begin(), all.end());
        around_.call("device-remove", std::move(arguments), [this, all, done](auto answer) {
            if (!answer.ok()) {
                // What the keeper would have done; names are taken away without waiting.
                for (const std::string& link : all) {
                    remove_link(around_.settings.device_directory, link, names_.minor);
                }
                remove_node(node_path(around_.settings.device_directory, names_.minor));
            }
            state_ = state::absent;
            step_ended();
            done(keeper_is_gone(answer) ? result<>{}
                                        : result_of(answer, "cannot remove the device node"));
        });
    });
}

bool volume_device::update_placeholder(std::uint64_t size_bytes, on_done done) {
    if (!names_.is_permanent || inherited_ || state_ != state::resting ||
        placeholder_.was_shown_with(size_bytes)) {
        return false;
    }
    enqueue([this, size_bytes, done = std::move(done)] {
        placeholder_.show(size_bytes, [this, done](const result<>& how) {
            step_ended();
            done(how);
        });
    });
    return true;
}

void volume_device::set_backing_disk(const std::string& disk) {
    enqueue([this, disk] {
        const std::string before = by_disk_link(names_.backing_disk);
        const std::string after = by_disk_link(disk);
        names_.backing_disk = disk;
        if (state_ == state::absent || before == after) {
            step_ended();
            return;
        }
        std::vector<std::string> arguments{around_.settings.device_directory,
                                           std::to_string(names_.minor), before, after};
        const auto all = links();
        arguments.insert(arguments.end(), all.begin(), all.end());
        // A link that cannot be made is no reason to refuse a disk; the keeper has logged it.
        around_.call("device-link", std::move(arguments), [this](const auto&) { step_ended(); });
    });
}

void volume_device::name_by_volume(on_done done) {
    move_link_by_res([this] { names_.by_res_has_volume = true; }, std::move(done));
}

void volume_device::rename(const std::string& resource, on_done done) {
    move_link_by_res([this, resource] { names_.resource = resource; }, std::move(done));
}

void volume_device::move_link_by_res(std::function<void()> change_names, on_done done) {
    enqueue([this, change_names = std::move(change_names), done = std::move(done)] {
        const std::string before = links().front();
        change_names();
        const auto all = links();
        if (state_ == state::absent || before == all.front()) {
            step_ended();
            done({});
            return;
        }
        std::vector<std::string> arguments{around_.settings.device_directory,
                                           std::to_string(names_.minor), before, all.front()};
        arguments.insert(arguments.end(), all.begin(), all.end());
        around_.call("device-link", std::move(arguments), [this, done](const auto& answer) {
            step_ended();
            done(result_of(answer, "cannot rename the link by-res"));
        });
    });
}

void volume_device::show(const volume_properties& properties, on_done done) {
    enqueue_without_placeholder([this, properties, done = std::move(done)] {
        if (state_ != state::resting) {
            step_ended();
            done(fail("the volume's device node is still being created or removed",
                      node_path(around_.settings.device_directory, names_.minor)));
            return;
        }
        if (inherited_) {
            take_front_over(properties, done);
        } else {
            create_front(around_.settings.device != device_choice::loop, properties, done);
        }
    });
}

void volume_device::make_front(bool by_ublk, const volume_properties& properties) {
    volume_properties with_disk = properties;
    with_disk.number_seed =
        names_.is_permanent || properties.kind == device_kind::auto_promoting ? number_seed_ : 0;
    with_disk.backing_disk = names_.backing_disk;
    front_ = (by_ublk ? make_ublk_front : make_loop_front)(around_, with_disk, *this);
    is_aborted_ = false;
}

void volume_device::create_front(bool by_ublk, const volume_properties& properties,
                                 const on_done& done) {
    make_front(by_ublk, properties);
    front_->create([this, by_ublk, properties, done](const result<>& made) {
        if (made || !by_ublk || around_.settings.device != device_choice::automatic) {
            show_ended(made, done);
            return;
        }
        around_.settings.warn("a loop device is used in the place of ublk: " + made.error().text());
        let_go();
        create_front(false, properties, done);
    });
}

// The engine before may have died between the growth of the volume and that of its device.
void volume_device::take_front_over(const volume_properties& properties, const on_done& done) {
    make_front(inherited_->texts.at(0) == ublk_front_name, properties);
    front_->take_over(*std::exchange(inherited_, std::nullopt),
                      [this, size_bytes = properties.size_bytes, done](const result<>& taken) {
                          grow(size_bytes, [this](const result<>& grown) {
                              if (!grown) {
                                  around_.settings.warn(grown.error().text());
                              }
                          });
                          show_ended(taken, done);
                      });
}

void volume_device::show_ended(const result<>& how, const on_done& done) {
    if (how) {
        state_ = state::shown;
        is_held_ = !is_aborted_ && front_->hold_for_successor(held_key(names_.minor));
        if (!is_held_ && !is_aborted_ && around_.settings.outlives_engine) {
            around_.settings.warn("a loop device outlives its engine only from Linux 6.9 on");
        }
        around_.settings.changed();
    } else {
        let_go();
    }
    step_ended();
    done(how);
}

void volume_device::hide(bool force, on_hidden done) {
    if (force) {
        // At once: it is also what sets a job free that waits for an answer of ours.
        abort_front();
    }
    enqueue([this, force, done = std::move(done)] {
        if (state_ != state::shown) {
            step_ended();
            done(withdrawal::done, {});
            return;
        }
        if (force) {
            abort_front();
        }
        front_->remove(force,
                       [this, force, done](const auto& answer) { detached(answer, force, done); });
    });
}

void volume_device::detached(const host::keeper_answer& answer, bool force, const on_hidden& done) {
    const bool in_use = !answer.ok() || (!answer.values.empty() && answer.values[0] == "in-use");
    if (in_use && !force && !is_aborted_) {
        std::string who = answer.values.size() > 1 ? answer.values[1] : answer.sentence;
        if (keeper_is_gone(answer)) {
            who += ", and its users can't be determined; secondary --force revokes their access";
        }
        step_ended();
        done(withdrawal::in_use, std::move(who));
        return;
    }
    if (!answer.ok()) {
        // The keeper is gone or stuck. Nobody shall open what is behind the node any more.
        [[maybe_unused]] const auto rested =
            put_resting_node(around_.settings.device_directory, names_.minor);
    }
    let_go();
    step_ended();
    done(withdrawal::done, {});
}

void volume_device::let_go() {
    state_ = state::resting;
    abort_front();
    closing_.push_back(std::move(front_));
    around_.loop.defer(turn_);
}

void volume_device::abort_front() {
    if (std::exchange(is_held_, false)) {
        around_.settings.changed();
        around_.keeper.let_go(held_key(names_.minor));
    }
    if (front_ != nullptr) {
        is_aborted_ = true;
        front_->abort();
    }
}

void volume_device::grow(std::uint64_t size_bytes, on_done done) {
    enqueue([this, size_bytes, done = std::move(done)] {
        if (state_ != state::shown || is_aborted_) {
            step_ended();
            done({});
            return;
        }
        front_->resize(size_bytes, [this, done](const result<>& how) {
            step_ended();
            done(how);
        });
    });
}

void volume_device::probe(std::uint64_t offset, front_ends::on_probed done) {
    enqueue([this, offset, done = std::move(done)] {
        if (state_ != state::shown) {
            step_ended();
            done({.is_closed = !inherited_});
            return;
        }
        front_->probe(offset, [this, done](const host::keeper_answer& answer) {
            step_ended();
            done(answer.ok() ? probe_result{answer.values.at(0) == "closed",
                                            std::stoull(answer.values.at(1))}
                             : probe_result{});
        });
    });
}

void volume_device::search_writer(front_ends::on_searched done) {
    enqueue([this, done = std::move(done)] {
        around_.call("device-search-writer",
                     {around_.settings.device_directory, std::to_string(names_.minor)},
                     [this, done](const host::keeper_answer& answer) {
                         step_ended();
                         done(!answer.ok() || answer.values.at(0) == "found");
                     });
    });
}

void volume_device::drop_cache() {
    enqueue([this] {
        if (state_ != state::shown) {
            step_ended();
            return;
        }
        around_.call(
            "device-drop-cache", {around_.settings.device_directory, std::to_string(names_.minor)},
            [this](const host::keeper_answer& answer) {
                if (const result<> dropped = result_of(answer, "cannot drop the page cache");
                    !dropped) {
                    around_.settings.warn(dropped.error().text());
                }
                step_ended();
            });
    });
}

void volume_device::front_lost(std::string_view why) {
    if (state_ == state::shown && !step_running_) {
        hide(true,
             [this, told = std::string(why)](withdrawal, const std::string&) { lost_(told); });
    }
}

} // namespace lockstep::device
