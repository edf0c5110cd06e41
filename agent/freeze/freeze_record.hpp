// The kernel keeps a file system frozen when the process that froze it dies, and does not say who
// that was. This file in /run tells Lockstep's freezes from those of an administrator.
//
// Whoever freezes holds its lock until the thaw, and the file is not empty during that time. So a
// record that can be locked and is not empty stands for a freeze that nobody will end.
#pragma once

#include <sys/types.h>

#include <chrono>
#include <optional>

#include "kernel/base/owned_fd.hpp"

namespace lockstep::freeze {

class freeze_record {
public:
    // None: another process still holds the lock after that time. If /run is full, the result has
    // no file, and records nothing.
    static std::optional<freeze_record> lock(dev_t device, std::chrono::milliseconds patience);

    bool is_abandoned() const;
    // `directory` is open, and lies on the file system. The result is 0 or an errno value.
    int freeze(int directory) const;
    // It also ends the freeze of another program, and waits while the device does not answer.
    void thaw(int directory) const;

private:
    void note(bool is_frozen) const;

    owned_fd file_;
};

} // namespace lockstep::freeze
