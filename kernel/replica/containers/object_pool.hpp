// Room for a number of objects, reserved once. Taking and giving back allocates nothing; when none
// is left, take() says so and the caller waits (backpressure), or lets the pool grow.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "kernel/base/check.hpp"
#include "kernel/replica/containers/pool_memory.hpp"

namespace lockstep::replica {

// T is default-constructible. It is constructed anew when it comes back, unless it has a reset().
template <class T>
class object_pool final : pool_memory::user {
public:
    // Without `memory` the objects are on the heap.
    object_pool(std::size_t count, pool_memory* memory) : memory_(memory), count_(count) {
        const std::size_t reserved = std::min(count, pool_memory::reserve_objects);
        objects_ =
            memory == nullptr
                ? std::allocator<T>().allocate(count)
                : static_cast<T*>(memory->map(*this, count * sizeof(T), reserved * sizeof(T)));
        free_.reserve(count);
    }
    ~object_pool() override {
        std::destroy_n(objects_, made_);
        memory_ == nullptr ? std::allocator<T>().deallocate(objects_, count_)
                           : memory_->unmap(*this);
    }
    object_pool(const object_pool&) = delete;
    object_pool& operator=(const object_pool&) = delete;

    // False: so many objects are in use, and more would make the kernel allocate a page.
    bool has_pages_beyond(std::size_t objects = pool_memory::reserve_objects) const {
        return memory_ == nullptr || in_use() < objects || memory_->request_all();
    }

    T* take() {
        has_pages_beyond(pool_memory::reserve_objects / 2); // asks for them in good time
        if (free_.empty() && made_ < count_) {
            return std::construct_at(objects_ + made_++);
        }
        std::vector<T*>& from = free_.empty() ? free_added_ : free_;
        if (from.empty()) {
            return nullptr;
        }
        T* object = from.back();
        from.pop_back();
        return object;
    }

    void give_back(T& object) {
        LOCKSTEP_CHECK(in_use() > 0);
        if constexpr (requires { object.reset(); }) {
            object.reset();
        } else {
            std::destroy_at(&object);
            std::construct_at(&object);
        }
        (lies_in(objects_, object) ? free_ : free_added_).push_back(&object);
    }

    // Adds as many objects as the pool began with. False: it would have more than `count_max`.
    bool grow(std::size_t count_max) {
        if (capacity() + count_ > count_max) {
            return false;
        }
        T* const added = added_.emplace_back(std::make_unique<T[]>(count_)).get();
        for (std::size_t index = 0; index < count_; ++index) {
            free_added_.push_back(added + index);
        }
        return true;
    }
    // Frees what grow() has added, once the load is over. No pointer to a free object may be left.
    void shrink() {
        if (!added_.empty() && free_added_.size() == added_.size() * count_ &&
            in_use() < count_ / 2) {
            added_.clear();
            free_added_ = std::vector<T*>();
        }
    }

    // Objects are told apart by their place.
    std::size_t index_of(const T& object) const {
        std::size_t part = 0;
        const T* first = objects_;
        while (!lies_in(first, object)) {
            first = added_.at(part++).get();
        }
        return part * count_ + static_cast<std::size_t>(&object - first);
    }
    T* at(std::size_t index) const {
        if (index < count_) {
            return index < made_ ? objects_ + index : nullptr;
        }
        return index < capacity() ? &added_[index / count_ - 1][index % count_] : nullptr;
    }

    std::size_t available() const { return count_ - made_ + free_.size() + free_added_.size(); }
    std::size_t in_use() const { return capacity() - available(); }

private:
    bool is_idle() const override { return in_use() == 0; }
    void destroy_objects() override {
        std::destroy_n(objects_, std::exchange(made_, 0));
        free_.clear();
    }

    std::size_t capacity() const { return (1 + added_.size()) * count_; }
    bool lies_in(const T* first, const T& object) const {
        return !std::less<>()(&object, first) && std::less<>()(&object, first + count_);
    }

    pool_memory* memory_;
    T* objects_ = nullptr;
    std::size_t count_;
    std::size_t made_ = 0;
    std::vector<T*> free_;
    std::vector<std::unique_ptr<T[]>> added_;
    std::vector<T*> free_added_;
};

} // namespace lockstep::replica
