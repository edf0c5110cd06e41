// Judges the I/O errors that the clients of a pair get. A request may fail only if each of the two
// disks was unusable at some time while the request was open, or if its node was demoted or fenced.
// A flush may also report that both disks were unusable earlier, if the node has been Primary
// since.
#pragma once

#include "world.hpp"

namespace lockstep::simulation {

class error_judge {
public:
    explicit error_judge(world& of) : world_(of) {}

    // Called at each change of a state.
    void look();
    void request_failed(unsigned side, const replica::io_request& request, instant submitted);

private:
    bool is_usable(unsigned user, unsigned owner, volume_number volume) const;

    world& world_;
    // By the node that uses a disk, the node that has it, and volume.
    std::map<std::tuple<unsigned, unsigned, volume_number>, instant> usable_since_;
    std::map<std::pair<unsigned, volume_number>, bool> may_have_lost_writes_;
};

} // namespace lockstep::simulation
