// Whether a Primary may go on without its peer, by what Pacemaker knows. Pure.
//
//   peers are            our disks are      a constraint   exit code
//   reachable            Consistent         yes            4
//   turned off           UpToDate           yes            7
//   neither              UpToDate           yes            5
//   neither              Consistent         no             5, with which DRBD promotes nothing
//   any                  worse              no             5
//   all UpToDate         any                no             1: there is nothing to fence
//   any, without quorum  any                no             1
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "daemon/pacemaker/cib/configuration.hpp"
#include "daemon/pacemaker/fence_handlers/disks.hpp"

namespace lockstep::fence_handlers {

// Exit codes of DRBD's fence-peer.
enum class answer : std::uint8_t {
    broken = 1, // frozen I/O stays frozen
    inconsistent = 3,
    fenced = 4,
    unreachable = 5,
    is_primary = 6,
    off = 7,
};

enum class peer_is : std::uint8_t {
    online,  // its controller may still be lost: ask it
    awaited, // Pacemaker is about to turn it off, or may be
    off,     // for certain
    gone,    // and Pacemaker does nothing about it
};

// `pretend_unseen`: a node that was never seen counts as online (--CTS-mode).
peer_is condition_of(const cib::configuration& cluster, const std::string& node,
                     bool pretend_unseen);

struct circumstances {
    disks here;
    bool quorum = false;
    bool all_reachable = false; // of the peers that are to be left out
    bool all_off = false;
    // A person says so: --unreachable-peer-is-outdated.
    bool unreachable_is_outdated = false;
};

struct verdict {
    bool place = false; // a constraint, and only then the code is true
    answer code = answer::broken;
    std::string_view why;
};

verdict judge(const circumstances& all);

} // namespace lockstep::fence_handlers
