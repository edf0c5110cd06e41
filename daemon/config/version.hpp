// A version of the cluster's configuration files, and the messages that carry it between daemons.
//
// Numbers are big-endian. A text is a u32 length and its bytes.
//   version: "LSCV" u8 1, u64 number, id, parent, time, text node, u32 files,
//            for each: text path, u32 mode, text content; then the crc32c of all that
//   message: "LSCF" u8 kind, u64 id of the version, and the payload up to the end
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "daemon/config/resource_policy.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::apply {

struct stored_file {
    std::uint32_t mode = 0600; // permissions
    std::string content;

    bool operator==(const stored_file&) const = default;
};

using file_set = std::map<std::string, stored_file>; // by absolute path

struct version {
    std::uint64_t number = 0;
    std::uint64_t id = 0;
    std::uint64_t parent = 0; // the id of the version that it replaces
    std::uint64_t time = 0;   // seconds since 1970
    std::string node{};       // where it was applied
    file_set files{};

    bool operator==(const version&) const = default;
};

// A version must fit into one message of corosync.
constexpr std::size_t version_bytes_max = std::size_t{768} << 10U;

std::string encode(const version& what);
result<version> decode_version(std::string_view bytes);

// What the lockstep.conf among these files says. A missing file is an empty one.
result<daemon::policies> policies_in(const file_set& files, const std::string& settings_file);

struct message {
    enum class kind : std::uint8_t {
        check,     // the payload is a version
        checked,   // the sender's findings, as JSON
        store,     // a version: a proposed one, or one that a member has asked for
        stored,    // empty, or why the sender could not
        want,      // the sender lacks that version
        installed, // empty, or what has failed on the sender
        task,      // for `lockstep add` and doctor, as JSON; the id is that of the request
        outcome,   // of a task on the sender, as JSON
    };

    kind what = kind::check;
    std::uint64_t id = 0;
    std::string payload{};
};

bool is_message(std::string_view bytes);
std::string encode(const message& what);
result<message> decode_message(std::string_view bytes);

} // namespace lockstep::apply
