// A process that writes depend on must never wait for memory that only those writes could free.
#pragma once

#include <string>
#include <vector>

namespace lockstep {

// Locks the memory, keeps allocations from waiting for I/O, and exempts the process from the OOM
// killer. Returns a sentence for each measure that is not permitted.
std::vector<std::string> protect_process();

// Reads in and locks the code of this program and its libraries, so that no first call waits for
// the system disk. All processes of the program share these pages, so one of them is enough.
void lock_code();

// Children inherit the last two measures. Those started during the life of this object do not.
class unprotected_children {
public:
    unprotected_children();
    ~unprotected_children();
    unprotected_children(const unprotected_children&) = delete;
    unprotected_children& operator=(const unprotected_children&) = delete;
};

} // namespace lockstep
