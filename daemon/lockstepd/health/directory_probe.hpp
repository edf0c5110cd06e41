// Whether a directory takes durable writes. A child process writes, because the disk may hang.
#pragma once

#include <string>
#include <utility>

#include "daemon/services/steps/program_slot.hpp"
#include "daemon/supervision/messages.hpp"
#include "daemon/supervision/slowness.hpp"

namespace lockstep::probes {

class directory_probe {
public:
    directory_probe(qb_loop_t* loop, std::string path) : path_(std::move(path)), writer_(loop) {}

    // Returns what is wrong, or an empty text.
    const std::string& poll(arbiter::instant now);
    bool is_slow() const { return speed_.is_slow(); }

private:
    std::string path_;
    services::program_slot writer_;
    bool is_writing_ = false;
    bool was_writing_ = false; // at the previous poll
    arbiter::instant started_ = 0;
    std::string fault_;
    supervision::slowness speed_;
};

// No block or no inode is free.
bool is_full(const char* directory);

} // namespace lockstep::probes
