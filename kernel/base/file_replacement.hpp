// Replaces a file as a whole. A reader sees all of the old content or all of the new, whichever
// process dies meanwhile.
#pragma once

#include <sys/types.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep {

struct replacement {
    mode_t mode = 0600;
    bool is_durable = true; // the new content survives a power loss once the call has returned
    // Processes that may write at the same time need drafts of their own. A single writer reuses
    // one name, so that a crash leaves at most one draft behind.
    bool has_several_writers = false;
};

// After an error the draft is gone. The code of an error is an errno value.
result<> replace_file(const std::string& path, std::string_view content,
                      const replacement& how = {});
// The same in an open directory, which messages call `place`.
result<> replace_file_at(int directory, const std::string& place, const std::string& name,
                         std::string_view content, const replacement& how = {});

// Writes all of `content` from the offset `at` on, without a flush. `place` is for messages.
result<> write_whole(int file, const std::string& place, std::string_view content,
                     std::size_t at = 0);

} // namespace lockstep
