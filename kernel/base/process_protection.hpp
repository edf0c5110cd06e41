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

// Gives the free pages of the heap back to the kernel, although they are locked.
void release_free_heap();

// A child inherits the last two measures of protect_process(), unless it calls this.
void give_up_protection();

} // namespace lockstep
