// A program that is waited for: for programs that have nothing else to do meanwhile.
#pragma once

#include <string>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::daemon {

struct finished_program {
    child_end end;
    std::string output; // all that it printed

    bool good() const { return end.exit_code == 0; }
};

// A program that prints more than that is killed.
finished_program run_to_end(const program& what,
                            std::size_t output_bytes_max = std::size_t{256} << 20U);

} // namespace lockstep::daemon
