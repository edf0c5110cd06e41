// Whether this machine has had all its disks since the volumes were in sync under protocol C: then
// it has everything that was acknowledged since, flushed or not. An engine that is killed takes
// nothing along, so the next one knows it from a note that only a new start of the machine takes
// away. Nor does a disk lack anything that was detached without an error: what is acknowledged
// without it has another generation.
#pragma once

#include <string>

#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class continuity {
public:
    explicit continuity(machinery& all);

    bool unbroken() const { return unbroken_; }
    // The same of one disk, also while it is compared with the peer's.
    bool has_all(const volume& target) const;
    // After each change of state.
    void look();
    void disk_attached();

private:
    std::string generations() const;
    void keep(const std::string& note);

    machinery& all_;
    bool unbroken_ = false;
    std::string kept_; // the note
};

} // namespace lockstep::replica
