// What drbdmon shows, as lines of text with their looks. Pure: the terminal only copies it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "agent/status/verdict.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::drbdmon {

struct scene {
    std::string node;
    std::string time;
    std::vector<control::snapshot> resources;
    std::vector<std::string> silent;  // whose engines do not answer
    std::vector<std::string> changes; // the newest last
    std::string chosen;               // a resource; empty: the first
    std::string says;                 // what a command has said, or is to be confirmed
    status::daemon_answer daemon{};
};

enum class look : std::uint8_t { plain, strong, good, warning, bad, faint, chosen };

struct span {
    std::string text;
    look how = look::plain;
};
using line = std::vector<span>;

struct size {
    std::size_t rows = 24;
    std::size_t columns = 80;
};

// As many lines as there are rows, and none longer than the columns. What needs somebody comes
// first, and the chosen resource is always among them.
std::vector<line> picture_of(const scene& now, size of);

// The names in the order in which they stand there.
std::vector<std::string> order_of(const scene& now);

// How far a resync is, how fast, and what is left.
std::string progress_text(const control::progress_snapshot& of);

} // namespace lockstep::drbdmon
