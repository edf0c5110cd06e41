// Under write-back, the writes that a Primary has not flushed are promised only while it serves.
// This class tells the models when that ends. A replaced engine and a clean demotion end nothing.
#pragma once

#include <optional>

namespace lockstep::simulation {

class world;

class write_back_checker {
public:
    explicit write_back_checker(world& of) : world_(of) {}

    // The state of that node has changed, or its engine has ended.
    void look(unsigned id);
    // That node's plain writes are still promised.
    bool vouches_for(unsigned id) const { return serving_ == id; }

private:
    void forget_unflushed();

    world& world_;
    std::optional<unsigned> serving_;
    unsigned primaries_ = 0; // a mask
};

} // namespace lockstep::simulation
