#include "kernel/device/ublk_front.hpp"

#include <unistd.h>

#include <utility>

#include "kernel/base/check.hpp"
#include "kernel/device/ublk_queue.hpp"

namespace lockstep::device {

namespace {

// Where the dead engine had every request, the kernel notices by their time-out of 30 s.
constexpr std::uint32_t recovery_limit_ms = 45'000;

class ublk_front final : public block_front {
public:
    ublk_front(const device_surroundings& around, volume_properties properties,
               block_front_owner& owner)
        : around_(around), properties_(std::move(properties)), owner_(owner) {}
    ~ublk_front() override { around_.loop.clear_timer(watch_); }

    std::string_view name() const override { return ublk_front_name; }

    void create(on_done done) override {
        around_.call(
            "ublk-add",
            arguments({std::to_string(properties_.logical_block_bytes),
                       properties_.read_only ? "1" : "0", properties_.can_discard ? "1" : "0",
                       around_.settings.outlives_engine ? "1" : "0", properties_.backing_disk,
                       std::to_string(properties_.discard_granularity_bytes.value_or(0))}),
            [this, done](const auto& answer) { serve(answer, "ublk-start", done); });
    }

    void take_over(host::held_item from, on_done done) override {
        LOCKSTEP_CHECK(from.texts.size() >= 2);
        around_.keeper.call(
            {"ublk-recover", arguments({from.texts[1]}), {}, recovery_limit_ms},
            [this, done](const auto& answer) { serve(answer, "ublk-resume", done); });
    }

    bool hold_for_successor(const std::string& key) override {
        if (around_.settings.outlives_engine) {
            around_.keeper.hold(key, {std::string(name()), id_});
        }
        return around_.settings.outlives_engine;
    }

    void resize(std::uint64_t size_bytes, on_done done) override {
        queue_->resize(size_bytes);
        around_.call("ublk-resize", arguments({id_, std::to_string(size_bytes)}),
                     [done](const auto& answer) {
                         done(result_of(answer, "the device did not take the new size"));
                     });
    }

    void probe(std::uint64_t /*offset*/, host::on_answer done) override {
        around_.call("ublk-probe", arguments({id_}), std::move(done));
    }

    void remove(bool force, host::on_answer done) override {
        around_.call("ublk-remove", arguments({force ? "1" : "0"}), std::move(done));
    }

    void abort() override {
        around_.loop.clear_timer(watch_);
        if (queue_ != nullptr) {
            queue_->abort();
        }
    }

    bool idle() const override { return queue_ == nullptr || queue_->idle(); }

private:
    struct watch : host::timer {
        explicit watch(ublk_front& of_) : timer(due), of(of_) {}
        static void due(host::timer& self) { static_cast<watch&>(self).of.look_for_device(); }
        ublk_front& of;
    };

    std::vector<std::string> arguments(std::initializer_list<std::string> more) const {
        std::vector<std::string> all = {around_.settings.device_directory,
                                        std::to_string(properties_.minor)};
        all.insert(all.end(), more);
        return all;
    }

    // The kernel lets the device begin when the engine has asked for a request on each tag.
    void serve(const host::keeper_answer& prepared, const char* begin, const on_done& done) {
        if (!prepared.ok()) {
            take_back(result_of(prepared, "cannot get a ublk device"), done);
            return;
        }
        id_ = prepared.values.at(0);
        queue_ = std::make_unique<ublk_queue>(around_.loop, properties_, around_.engine,
                                              around_.buffers, [this] { owner_.front_drained(); });
        if (auto opened = queue_->open("/dev/ublkc" + id_); !opened) {
            take_back(opened, done);
            return;
        }
        around_.call(
            begin,
            arguments({id_, std::to_string(::getpid()), std::to_string(properties_.size_bytes),
                       std::to_string(properties_.number_seed),
                       std::to_string(static_cast<int>(properties_.kind))}),
            [this, done](const auto& answer) { begun(answer, done); });
    }

    void begun(const host::keeper_answer& answer, const on_done& done) {
        if (!answer.ok()) {
            take_back(result_of(answer, "cannot start the ublk device"), done);
            return;
        }
        in_sysfs_ = answer.values.at(0);
        around_.loop.set_timer(watch_, around_.loop.now() + host::second);
        done({});
    }

    void take_back(const result<>& why, const on_done& done) {
        abort();
        remove(true, [why, done](const auto&) { done(why); });
    }

    // Nobody tells of `dmsetup remove`.
    void look_for_device() {
        around_.loop.set_timer(watch_, around_.loop.now() + host::second);
        if (!queue_->is_served() || ::access(in_sysfs_.c_str(), F_OK) != 0) {
            owner_.front_lost("its device was removed by somebody else");
        }
    }

    device_surroundings around_;
    volume_properties properties_;
    block_front_owner& owner_;
    std::string id_;
    std::string in_sysfs_; // the mapping
    std::unique_ptr<ublk_queue> queue_;
    watch watch_{*this};
};

} // namespace

std::unique_ptr<block_front> make_ublk_front(const device_surroundings& around,
                                             const volume_properties& properties,
                                             block_front_owner& owner) {
    return std::make_unique<ublk_front>(around, properties, owner);
}

} // namespace lockstep::device
