// The state of a resource's replicas, as one engine sees it: a sentence for people, and how urgent
// it is for programs. It is one input of verdict.hpp, which alone may say "Safe". Pure.
#pragma once

#include <cstdint>
#include <string>

#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep {

enum class urgency : std::uint8_t {
    none,    // all is well
    soon,    // it works, and is not protected as it should be; or it mends itself
    at_once, // it does not work, or only somebody can mend it
};

struct health {
    urgency how = urgency::none;
    std::string sentence;
    std::string warning{}; // about the security of the links, in sentences

    friend bool operator==(const health&, const health&) = default;
};

health health_of(const control::snapshot& resource);
health health_of_silent_engine();
health health_of_dead_engine();
// Its disk has requests, and has completed none for eight seconds.
bool is_hung(const control::volume_snapshot& volume);

} // namespace lockstep
