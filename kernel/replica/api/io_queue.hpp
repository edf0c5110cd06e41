// Requests that wait before the write path, oldest first. It allocates nothing.
#pragma once

#include <utility>

#include "kernel/replica/api/io_request.hpp"

namespace lockstep::replica {

class io_queue {
public:
    bool empty() const { return first_ == nullptr; }
    io_request* front() const { return first_; }

    void push(io_request& request) {
        request.next = nullptr;
        (empty() ? first_ : last_->next) = &request;
        last_ = &request;
    }

    io_request& pop() { return *std::exchange(first_, first_->next); }

    // Visits each request once, and removes those for which `takes` returns true.
    template <class Takes>
    void take_if(Takes takes) {
        for (io_request* rest = std::exchange(first_, nullptr); rest != nullptr;) {
            if (io_request& each = *std::exchange(rest, rest->next); !takes(each)) {
                push(each);
            }
        }
    }

private:
    io_request* first_ = nullptr;
    io_request* last_ = nullptr;
};

} // namespace lockstep::replica
