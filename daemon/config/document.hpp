// The language of lockstep.conf: statements, each of words up to a semicolon or with a block.
//
//   fencing {
//       device left-pdu {            # a comment
//           agent fence_apc;
//           ip "192.0.2.20";
//       }
//   }
//
// What the words mean is known by the rooms that they are for. A word ends at a blank or at one of
// { } ; # and may be put in quotes, in which \" and \\ are a quote and a backslash.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::settings {

// How a word was written. It has no bearing on the meaning, but shows likely mistakes.
struct spelling {
    bool is_quoted = false;
    bool begins_line = false;
    bool follows_blank = true;
};

struct statement {
    std::vector<std::string> words; // at least one
    std::string where;              // FILE:LINE of the first
    bool has_block = false;
    std::vector<statement> block;
    std::vector<spelling> spellings{}; // of each word, if the statement was parsed

    const std::string& name() const { return words.front(); }
};

// Blocks within blocks, no deeper than this.
constexpr int depth_max = 8;
// Linux passes no longer argument to a program.
constexpr std::size_t word_bytes_max = std::size_t{128} << 10U;

// `text`: the bytes of a file, with any line ends. `file`: for messages only.
result<std::vector<statement>> parse_document(std::string_view text, const std::string& file);
// A file that is not there is an empty one.
result<std::string> read_source(const std::string& file);
result<std::vector<statement>> read_document(const std::string& file);

// --- for those who read statements ---

// The value of a statement `NAME VALUE;`: an error if it has none, more, or a block.
result<std::string> value_of(const statement& of);
// `NAME yes;` or `NAME no;`
result<bool> flag_of(const statement& of);
// `NAME NUMBER;` within these bounds, in the unit that the name has.
result<std::uint64_t> number_of(const statement& of, std::uint64_t low, std::uint64_t high);
// That `name` means nothing there; with the known one that may have been meant.
tl::unexpected<error> unknown_word(const statement& of, std::span<const std::string_view> known);

} // namespace lockstep::settings
