#include "write_back_checker.hpp"

#include <algorithm>

#include "world.hpp"

namespace lockstep::simulation {

void write_back_checker::forget_unflushed() {
    std::ranges::for_each(world_.models, &model::forget_unflushed);
    serving_.reset();
}

void write_back_checker::look(unsigned id) {
    const bool is_primary = world_.is_primary(id);
    const bool is_promoted = is_primary && (primaries_ >> id & 1U) == 0;
    primaries_ = is_primary ? primaries_ | 1U << id : primaries_ & ~(1U << id);
    if (is_promoted) {
        if (serving_) {
            forget_unflushed(); // the other node is Primary in name only
        }
        serving_ = id;
    } else if (serving_ == id) {
        if (!world_.nodes[id]->alive() || world_.nodes[id]->status().fails_io) {
            forget_unflushed();
        } else if (!is_primary) {
            serving_.reset();
        }
    }
}

} // namespace lockstep::simulation
