// Where an engine's object pools keep their objects. Only the first objects of each pool, its
// reserve, always have pages. The host provides the other pages in the background when the load
// needs them, and takes them back when all pools are idle.
#pragma once

#include <cstddef>

namespace lockstep::replica {

class pool_memory {
public:
    static constexpr std::size_t reserve_objects = 128;

    class user {
    public:
        virtual ~user() = default;
        virtual bool is_idle() const = 0;
        // The pool is idle, and its memory is about to lose its content.
        virtual void destroy_objects() = 0;
    };

    virtual ~pool_memory() = default;
    virtual void* map(user& pool, std::size_t bytes, std::size_t reserve_bytes) = 0;
    virtual void unmap(user& pool) = 0;
    // A pool needs more than its reserve. False: the pages are not there yet, and
    // resource::memory_has_grown() follows when they are.
    virtual bool request_all() = 0;
};

} // namespace lockstep::replica
