// A resize is done when the users of the device can see it: the peer has said what its disk can
// carry, and the front ends have followed.
#pragma once

#include <cstdint>
#include <vector>

#include "kernel/control/target.hpp"
#include "kernel/engine_volumes.hpp"
#include "kernel/host/event_loop.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::engine {

class resizes : private host::timer {
public:
    resizes(host::event_loop& loop, const replica::resource& resource, volumes& volumes)
        : timer([](timer& self) { static_cast<resizes&>(self).look(); }), loop_(loop),
          resource_(resource), volumes_(volumes) {}
    ~resizes() { loop_.clear_timer(*this); }

    // The replica has ended its part with that reply.
    void finish(std::uint32_t minor, const control::reply& end, control::target::on_reply done);

private:
    struct command {
        std::uint32_t minor;
        host::instant deadline;
        control::reply end;
        control::target::on_reply done;
    };

    void look();

    host::event_loop& loop_;
    const replica::resource& resource_;
    volumes& volumes_;
    std::vector<command> waiting_;
};

} // namespace lockstep::engine
