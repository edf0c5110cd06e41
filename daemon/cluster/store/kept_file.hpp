// What a daemon keeps in one file: replaced as a whole again and again, with one flush of the disk
// each time. The new content goes behind the old one, and the last that is whole counts.
//
//   | mark | checksum of the rest | length | content | mark | ...
//
// The mark is "KEPT" once the content is known to be on the disk. With another one it may have been
// cut off by a crash, before anybody was told of it. One that was kept and is not whole is damaged:
// what is before it would be a promise forgotten.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

class kept_file {
public:
    // Of at most `bytes_max`. `directory` is an open one that outlives this, `place` what messages
    // call it; `remedy`: what to do about a damaged file.
    kept_file(int directory, std::string place, std::string name, std::size_t bytes_max,
              const char* remedy);

    // None if there is no such file.
    result<std::optional<std::vector<std::byte>>> load() const;
    // Durable when it returns. After an error the file holds this content or the one before.
    result<> save(const_byte_span content);

private:
    bool is_there() const;
    result<> replace(const_byte_span content);
    result<> append(const_byte_span content);

    int directory_;
    std::string place_;
    std::string name_;
    std::size_t bytes_max_;
    const char* remedy_;
    owned_fd file_;        // of this object's making, which ends with something whole; or none
    std::size_t size_ = 0; // of that
};

// The content that counts in a file.
result<const_byte_span> parse_kept(const_byte_span file);

} // namespace lockstep::daemon
