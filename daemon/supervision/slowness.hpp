// Tells a part that is slow most of the time from one that has stalled once.
#pragma once

#include <bitset>

namespace lockstep::supervision {

constexpr const char* check_load = "Check the CPU load and the memory there";

class slowness {
public:
    void note(bool was_late) { (late_ <<= 1).set(0, was_late); }
    bool is_slow() const { return late_.count() >= 4; }

private:
    std::bitset<10> late_; // the last probes
};

// For delays that a busy but healthy node has now and then.
class sustained_slowness {
public:
    void note(bool was_late) { (late_ <<= 1).set(0, was_late); }
    bool is_slow() const { return late_.count() >= 24; }

private:
    std::bitset<32> late_;
};

} // namespace lockstep::supervision
