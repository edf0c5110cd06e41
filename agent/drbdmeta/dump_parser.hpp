// A metadata dump as text, read back.
#pragma once

#include <cstdio>

#include "agent/drbdmeta/command_line.hpp"
#include "kernel/base/error.hpp"
#include "kernel/format/checkpoint_block.hpp"
#include "kernel/format/superblock_v09.hpp"

namespace lockstep::drbdmeta {

// What the fields of a dump say: a superblock without magic and layout, but for the striping of the
// log, which is the default if the dump is of 8.3 and does not say.
struct dump_head : format::superblock_v09 {
    format::checkpoint_table checkpoints = {};
};

// Receives a dump in order. An error ends the parsing and is passed on.
class dump_receiver {
public:
    virtual ~dump_receiver() = default;
    virtual result<> head(const dump_head& value) = 0;
    // The words that follow are of that one; of v08 there is only one.
    virtual result<> bitmap(std::uint32_t) { return {}; }
    // `count` words of 64 bits, each `word` in host order.
    virtual result<> words(std::uint64_t count, std::uint64_t word) = 0;
};

// Reads the whole file. Errors: exit 10 with line, what was expected and what was found.
result<> parse_dump(std::FILE* file, dump_receiver& receiver, md_version version = md_version::v08);

} // namespace lockstep::drbdmeta
