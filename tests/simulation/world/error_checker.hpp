// Checks the I/O errors that clients get. A request may fail only if each disk was unusable at some
// time while the request was open, or if its node was demoted or fenced, or lost its quorum. A
// flush may also report that all disks were unusable earlier, if the node has been Primary since.
#pragma once

#include "world.hpp"

namespace lockstep::simulation {

class error_checker {
public:
    // Chains itself to the callbacks of the world and its nodes.
    explicit error_checker(world& of);
    error_checker(const error_checker&) = delete;
    error_checker& operator=(const error_checker&) = delete;

private:
    void look();
    void look_at(unsigned user, volume_number volume);
    void request_failed(unsigned id, const replica::io_request& request, instant submitted);
    bool is_usable(unsigned user, unsigned owner, volume_number volume) const;

    world& world_;
    // By the node that uses a disk, the node that has it, and volume.
    std::map<std::tuple<unsigned, unsigned, volume_number>, instant> usable_since_;
    std::map<std::pair<unsigned, volume_number>, bool> may_have_lost_writes_;
};

} // namespace lockstep::simulation
