// A pool of buffers that grows from its reserve to a limit under load, and shrinks again.
#pragma once

#include <memory>

#include "kernel/host/locked_memory.hpp"
#include "kernel/host/memory_growth.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"

namespace lockstep::host {

class growing_buffers final : public memory_growth, replica::buffer_supplier {
public:
    // One buffer of the largest size, and room for small ones that would otherwise split it.
    static constexpr std::size_t reserve_bytes = replica::buffer_pool::largest + (128U << 10);

    // The pool can grow by `growth_mib`.
    static result<std::unique_ptr<growing_buffers>> create(event_loop& loop, std::size_t growth_mib,
                                                           shared given);
    growing_buffers(event_loop& loop, memory_arena arena, shared given);

    replica::buffer_pool& pool() { return pool_; }

private:
    void ran_short() override { note_need(); }
    void supply_now() override { pool_.grow(next_range().size()); }
    byte_span next_range() override;
    void add_range(byte_span range) override;
    bool shrink(bool was_needed) override;

    memory_arena arena_;
    replica::buffer_pool pool_;
};

} // namespace lockstep::host
