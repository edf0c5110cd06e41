// Shows how much of a copy is done: as a bar on a terminal, and as a line for each tenth elsewhere.
#pragma once

#include <cstdint>

namespace lockstep::daemon {

class progress_bar {
public:
    explicit progress_bar(std::uint64_t total_bytes);
    progress_bar(const progress_bar&) = delete;
    progress_bar& operator=(const progress_bar&) = delete;
    ~progress_bar();

    void add(std::uint64_t bytes);

private:
    std::uint64_t total_bytes_;
    std::uint64_t done_bytes_ = 0;
    std::uint64_t shown_percent_ = 0;
    bool is_terminal_;
};

} // namespace lockstep::daemon
