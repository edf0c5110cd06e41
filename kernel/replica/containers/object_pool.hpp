// Room for a fixed number of objects, reserved once. Taking and giving back allocates nothing; when
// none is left, take() says so and the caller waits (backpressure).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "kernel/base/check.hpp"

namespace lockstep::replica {

// When the objects are made. An engine must not wait for a page while it writes one out, so it
// touches them all at once; a simulation, which starts engines by the million, need not.
enum class pool_filling : std::uint8_t { at_once, as_needed };

// T is default-constructible. It is constructed anew when it comes back, unless it has a reset().
template <class T>
class object_pool {
public:
    object_pool(std::size_t count, pool_filling filling)
        : objects_(std::allocator<T>().allocate(count)), count_(count) {
        free_.reserve(count);
        if (filling == pool_filling::at_once) {
            for (; made_ < count; ++made_) {
                free_.push_back(std::construct_at(objects_ + (count - 1 - made_)));
            }
        }
    }
    ~object_pool() {
        std::destroy_n(objects_, made_);
        std::allocator<T>().deallocate(objects_, count_);
    }
    object_pool(const object_pool&) = delete;
    object_pool& operator=(const object_pool&) = delete;

    T* take() {
        if (free_.empty()) {
            return made_ < count_ ? std::construct_at(objects_ + made_++) : nullptr;
        }
        T* object = free_.back();
        free_.pop_back();
        return object;
    }

    void give_back(T& object) {
        LOCKSTEP_CHECK(free_.size() < made_);
        if constexpr (requires { object.reset(); }) {
            object.reset();
        } else {
            std::destroy_at(&object);
            std::construct_at(&object);
        }
        free_.push_back(&object);
    }

    // Objects are told apart by their place.
    std::size_t index_of(const T& object) const {
        return static_cast<std::size_t>(&object - objects_);
    }
    T* at(std::size_t index) const { return index < made_ ? objects_ + index : nullptr; }

    std::size_t available() const { return count_ - in_use(); }
    std::size_t in_use() const { return made_ - free_.size(); }

private:
    T* objects_;
    std::size_t count_;
    std::size_t made_ = 0;
    std::vector<T*> free_;
};

} // namespace lockstep::replica
