// The memory of a resource's object pools: see replica::pool_memory.
#pragma once

#include <vector>

#include "kernel/host/locked_memory.hpp"
#include "kernel/host/memory_growth.hpp"
#include "kernel/replica/containers/pool_memory.hpp"

namespace lockstep::host {

class growing_pools final : public memory_growth, public replica::pool_memory {
public:
    using memory_growth::memory_growth;

    void* map(user& pool, std::size_t bytes, std::size_t reserve_bytes) override;
    void unmap(user& pool) override;
    bool request_all() override;

private:
    struct mapping {
        user* pool;
        memory_arena memory;
        std::size_t reserve_bytes; // whole pages

        byte_span beyond_reserve() const { return memory.bytes().subspan(reserve_bytes); }
    };

    byte_span next_range() override;
    void add_range(byte_span range) override;
    bool shrink(bool was_needed) override;

    std::vector<mapping> mappings_;
    std::size_t populated_ = 0; // so many of the first mappings have all their pages
};

} // namespace lockstep::host
