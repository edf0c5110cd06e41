// How long a flush is put off that nobody waits for. A disk does one flush at a time, so a flush
// that an application asks for would wait behind such a one. The slower the flushes are, the rarer
// they must be.
#pragma once

#include <algorithm>

#include "kernel/options/options.hpp"
#include "kernel/replica/api/timers.hpp"

namespace lockstep::replica {

inline instant flush_put_off(instant least, instant last_flush, const options::net_options& net) {
    return std::max(least, std::min(4 * last_flush, deciseconds(net.timeout_ds) / 4));
}

} // namespace lockstep::replica
