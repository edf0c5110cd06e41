// The device node of one volume, and the block device behind it. What is asked is
// done in order, one after the other; whatever can block is done by the keeper.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "kernel/device/block_front.hpp"
#include "kernel/device/placeholder.hpp"

namespace lockstep::device {

//   state      node       goes on to
//   absent     none       resting by configure()
//   resting    147:N      shown by show(); absent by remove()
//   shown      its own    resting by hide(), or when the device is taken from it
//
// The node of a permanent device has a placeholder while it is resting.
class volume_device : private block_front_owner {
public:
    using on_done = front_ends::on_done;
    using on_hidden = front_ends::on_withdrawn;
    // Somebody else has taken the device away: the node is at rest again.
    using on_lost = std::function<void(std::string why)>;

    volume_device(device_surroundings surroundings, const volume_names& names, on_lost lost);
    // idle() is true, or the loop has ended.
    ~volume_device() override;
    volume_device(const volume_device&) = delete;
    volume_device& operator=(const volume_device&) = delete;

    // Under which the keeper holds the device for the next engine; and that one's first call.
    static std::string held_key(std::uint32_t minor) { return "device:" + std::to_string(minor); }
    void inherit(host::held_item from);

    // Their callbacks come later, in order.
    void configure(on_done done);
    void set_backing_disk(const std::string& disk);
    void name_by_volume(on_done done);
    void rename(const std::string& resource, on_done done);
    void show(const volume_properties& properties, on_done done);
    void hide(bool force, on_hidden done);
    void grow(std::uint64_t size_bytes, on_done done);
    void remove(on_done done);
    void probe(std::uint64_t offset, front_ends::on_probed done);
    void search_writer(front_ends::on_searched done);
    void drop_cache();
    bool update_placeholder(std::uint64_t size_bytes, on_done done);

    bool shown() const { return state_ == state::shown; }
    // Nothing is under way, in the keeper or in the engine.
    bool idle() const;
    block_device_facts facts() const;

private:
    enum class state : std::uint8_t { absent, resting, shown };
    using step = std::function<void()>;
    struct turn : host::deferred {
        volume_device* device = nullptr;
    };

    void enqueue(step what);
    void enqueue_without_placeholder(step what);
    void step_ended();
    void take_turn();
    void make_front(bool by_ublk, const volume_properties& properties);
    void create_front(bool by_ublk, const volume_properties& properties, const on_done& done);
    void take_front_over(const volume_properties& properties, const on_done& done);
    void show_ended(const result<>& how, const on_done& done);
    void detached(const host::keeper_answer& answer, bool force, const on_hidden& done);
    void let_go();
    void abort_front();
    std::vector<std::string> links() const;
    void move_link_by_res(std::function<void()> change_names, on_done done);
    void front_lost(std::string_view why) override;
    void front_drained() override { around_.loop.defer(turn_); }

    device_surroundings around_;
    volume_names names_;
    on_lost lost_;
    std::uint64_t number_seed_;
    placeholder placeholder_;
    state state_ = state::absent;
    std::deque<step> steps_; // the first one is under way
    bool step_running_ = false;
    std::optional<host::held_item> inherited_;
    std::unique_ptr<block_front> front_;
    bool is_aborted_ = false;
    bool is_held_ = false;                              // by the keeper, for the next engine
    std::vector<std::unique_ptr<block_front>> closing_; // their requests have not ended
    turn turn_;
};

} // namespace lockstep::device
