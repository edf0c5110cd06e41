// A request of a DRBD 9 Primary's resync or verify may overtake its own writes, and would get what
// these are about to replace. It names the position of the last one, and waits here until that has
// come.
//
// The position of a third node means nothing: beside a Primary no Secondary is asked by another.
#pragma once

#include <cstdint>
#include <vector>

#include "kernel/replica/core/parts.hpp"
#include "kernel/wire/earlier_form.hpp"

namespace lockstep::replica {

class early_requests {
public:
    explicit early_requests(peer& from) : peer_(from) {}

    // False: it can be served now.
    bool keep(const wire::header& head, const wire::earlier_form& request);

    // Each after the write has been taken in.
    void writes_came(std::uint64_t sectors) { reached(position_ + sectors); }
    void reached(std::uint64_t position);

    void link_lost();

private:
    struct early {
        wire::header head;
        wire::earlier_form request;
    };

    peer& peer_;
    std::uint64_t position_ = 0;
    std::vector<early> waiting_;
};

} // namespace lockstep::replica
