// The kernel's block device behind /dev/drbdN, for as long as a volume is published: a loop device
// on a FUSE file (loop_front.hpp), or ublk (ublk_front.hpp). One thing is asked of it at a time.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/device/front_ends.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/host/keeper.hpp"

namespace lockstep::device {

// Where a device lives: the same for all of a resource.
struct device_surroundings {
    host::event_loop& loop;
    host::keeper& keeper;
    volume_io& engine;
    replica::buffer_pool& buffers;
    const front_end_settings& settings;

    // A job of the keeper, with the time that any of them needs unless the kernel is stuck.
    void call(const char* operation, std::vector<std::string> arguments, host::on_answer then,
              std::vector<int> fds = {}) const;
};

bool keeper_is_gone(const host::keeper_answer& answer);
result<> result_of(const host::keeper_answer& answer, const char* what);

class block_front_owner {
public:
    virtual ~block_front_owner() = default;
    // Somebody else has taken the device away.
    virtual void front_lost(std::string_view why) = 0;
    // One that was aborted may be idle by now.
    virtual void front_drained() = 0;
};

class block_front {
public:
    using on_done = front_ends::on_done;

    virtual ~block_front() = default;

    virtual std::string_view name() const = 0;
    // Makes the device, and the node its own. After a failure abort() is due.
    virtual void create(on_done done) = 0;
    // In place of that: serves the one of the engine before, whose open requests come again.
    virtual void take_over(host::held_item from, on_done done) = 0;
    // Has the keeper hold what take_over() needs, name() first. False: it can't be taken over.
    virtual bool hold_for_successor(const std::string& key) = 0;
    virtual void resize(std::uint64_t size_bytes, on_done done) = 0;
    // The answer: "open" or "closed", and the bytes that the probe has read at that offset.
    virtual void probe(std::uint64_t offset, host::on_answer done) = 0;
    // Takes it away and puts the node to rest. The answer: "done", or "in-use" and by whom.
    virtual void remove(bool force, host::on_answer done) = 0;
    // Requests under way, and later ones, fail for those who have made them.
    virtual void abort() = 0;
    // Aborted, and neither kernel nor engine has anything of it: it may be destroyed.
    virtual bool idle() const = 0;
};

} // namespace lockstep::device
