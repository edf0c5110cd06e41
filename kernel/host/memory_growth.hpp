// Memory that follows the load. The engine's thread must not wait for a page, because the kernel
// may need the engine's writes to free one. So a worker thread of the kernel allocates the pages,
// and the engine goes on with its reserve until they are there.
#pragma once

#include <functional>
#include <memory>

#include "kernel/base/bytes.hpp"
#include "kernel/host/event_loop.hpp"

namespace lockstep::host {

class memory_growth : completion, timer {
public:
    // All growing memory of a process gets copies of one of these.
    struct shared {
        std::function<void()> has_grown;
        // For fault injection. True: this allocation fails.
        std::function<bool()> fails;
        // An allocation holds the lock of the address space, for which shrinking would wait.
        std::shared_ptr<unsigned> allocations = std::make_shared<unsigned>(0);
    };

    memory_growth(event_loop& loop, shared given);
    // The loop must not run again while an allocation is under way.
    virtual ~memory_growth();

protected:
    // The load needs what it has, and more if next_range() has more.
    void note_need();
    void note_growth();

private:
    // What has no pages yet; empty if nothing is needed.
    virtual byte_span next_range() = 0;
    virtual void add_range(byte_span range) = 0;
    // Called after each period. False: only the reserve is left.
    virtual bool shrink(bool was_needed) = 0;

    void allocated(int result);
    void end_period();

    event_loop& loop_;
    shared shared_;
    byte_span range_;         // of the allocation under way
    bool was_needed_ = false; // in this period
    bool has_failed_ = false; // likewise
};

} // namespace lockstep::host
