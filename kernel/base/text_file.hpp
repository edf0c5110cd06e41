// How files that people write are read: the one place that knows what editors put in front of them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep {

// Far above any configuration; the name of a device must not eat the memory.
inline constexpr std::size_t text_file_bytes_max = std::size_t{16} << 20U;

// Without the byte-order mark of UTF-8 that some editors begin a file with.
std::string_view without_byte_order_mark(std::string_view text);

// The text without a byte-order mark, its lines ended by line feeds. Text in UTF-16 is an error
// that says so. `name`: for messages only.
result<std::string> plain_text(std::string text, const std::string& name);

// All that `descriptor` gives, as plain text.
result<std::string> read_text(int descriptor, const std::string& name);

// The same limit, but the bytes stay as they are: for the files of other programs.
result<std::string> read_file_unchanged(const std::string& path);

} // namespace lockstep
