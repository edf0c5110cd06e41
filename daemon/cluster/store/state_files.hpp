// Reads and writes the files of the state directory. An error of a write has the daemon's remedy.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

constexpr const char* remedy_of_write =
    "make room, or mount it writable: until then this node agrees to nothing new";

// All of it, from `at` on; not durable yet.
result<> write_all(int file, const std::string& place, const_byte_span content, std::size_t at);
// Durable when it returns. `directory` is an open one, `place` what messages call it.
result<> replace_file(int directory, const std::string& place, const std::string& name,
                      const_byte_span content);
// None if there is no such file; one of more than `most` bytes is an error.
result<std::optional<std::vector<std::byte>>> read_file(int directory, const std::string& place,
                                                        const std::string& name, std::size_t most);

} // namespace lockstep::daemon
