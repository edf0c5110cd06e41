#include "kernel/device/loop_front.hpp"

#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/device/fuse_channel.hpp"
#include "kernel/device/loop_label.hpp"

namespace lockstep::device {

namespace {

class loop_front final : public block_front, private fuse_channel_owner {
public:
    loop_front(const device_surroundings& around, volume_properties properties,
               block_front_owner& owner)
        : around_(around), properties_(std::move(properties)), owner_(owner),
          minor_(std::to_string(properties.minor)) {}

    std::string_view name() const override { return loop_front_name; }

    void create(on_done done) override {
        around_.call("device-open-fuse", {}, [this, done](host::keeper_answer answer) {
            if (!answer.ok() || answer.fds.size() != 2) {
                done(answer.ok() ? fail("the keeper sent no FUSE mount")
                                 : result_of(answer, "cannot make a FUSE mount"));
                return;
            }
            serve(make_loop_label(properties_.minor, around_.settings.outlives_engine,
                                  properties_.kind),
                  std::move(answer.fds));
            attach(done);
        });
    }

    void take_over(host::held_item from, on_done done) override {
        LOCKSTEP_CHECK(from.texts.size() >= 2 && from.fds.size() == 2);
        serve(from.texts[1], std::move(from.fds));
        channel_->take_over();
        around_.call(
            "device-find", {around_.settings.device_directory, minor_, label_},
            [done](const auto& answer) { done(result_of(answer, "the loop device is gone")); });
    }

    bool hold_for_successor(const std::string& key) override {
        if (!around_.settings.outlives_engine || !channel_->prepare_for_successor()) {
            return false;
        }
        around_.keeper.hold(key, {std::string(name()), label_},
                            {channel_->descriptor(), mount_.get()});
        return true;
    }

    void resize(std::uint64_t size_bytes, on_done done) override {
        channel_->grow(size_bytes);
        around_.call("device-grow", {label_, std::to_string(size_bytes)},
                     [done](const auto& answer) {
                         done(result_of(answer, "the loop device did not take the new size"));
                     },
                     {mount_.get()});
    }

    void probe(std::uint64_t offset, host::on_answer done) override {
        around_.call("device-probe",
                     {around_.settings.device_directory, minor_, std::to_string(offset)},
                     std::move(done));
    }

    void remove(bool force, host::on_answer done) override {
        around_.call("device-detach",
                     {around_.settings.device_directory, minor_, label_, force ? "1" : "0"},
                     std::move(done));
    }

    void abort() override {
        if (channel_ != nullptr && !std::exchange(aborted_, true)) {
            channel_->close();
        }
    }

    bool idle() const override { return channel_ == nullptr || closed_; }

private:
    void serve(std::string label, std::vector<owned_fd> fuse_and_mount) {
        label_ = std::move(label);
        mount_ = std::move(fuse_and_mount[1]);
        fuse_channel_owner& owner = *this;
        channel_ =
            std::make_unique<fuse_channel>(around_.loop, std::move(fuse_and_mount[0]), label_,
                                           properties_, around_.engine, around_.buffers, owner);
    }

    void attach(const on_done& done) {
        channel_->skip_flushes(true);
        around_.call("device-attach",
                     {around_.settings.device_directory, minor_, label_,
                      std::to_string(properties_.logical_block_bytes),
                      properties_.read_only ? "1" : "0", properties_.can_discard ? "1" : "0",
                      properties_.backing_disk, std::to_string(properties_.number_seed)},
                     [this, done](const auto& answer) {
                         channel_->skip_flushes(false);
                         done(result_of(answer, "cannot make the loop device"));
                     },
                     {mount_.get()});
    }

    // By losetup -d, or FUSE has ended the connection. Its number can be another's any moment.
    void channel_released(fuse_channel& /*channel*/) override {
        if (!aborted_) {
            owner_.front_lost("its loop device was released by somebody else");
        }
    }

    void channel_closed(fuse_channel& /*channel*/) override {
        closed_ = true;
        owner_.front_drained();
    }

    device_surroundings around_;
    volume_properties properties_;
    block_front_owner& owner_;
    std::string minor_;
    std::string label_;
    owned_fd mount_;
    std::unique_ptr<fuse_channel> channel_;
    bool aborted_ = false;
    bool closed_ = false;
};

} // namespace

std::unique_ptr<block_front> make_loop_front(const device_surroundings& around,
                                             const volume_properties& properties,
                                             block_front_owner& owner) {
    return std::make_unique<loop_front>(around, properties, owner);
}

} // namespace lockstep::device
