// What is to be done for a link, decided from what is there. Sans I/O.
//
// While a link is up, what stood at its source has the suffix at the end of its name; where nothing
// stood, a mark of the absence is there. Nothing else is kept anywhere, so that each state that a
// crash can leave says by itself how to go on:
//
//   at the source     with the suffix   start                     stop
//   anything          nothing           rename, link              (is down)
//   nothing           nothing           mark the absence, link    (is down)
//   nothing           original or mark  link                      bring back
//   the link          original or mark  (is up)                   remove, bring back
//   place of a mount  original or mark  mount                     remove, bring back
//   the mount         original or mark  (is up)                   unmount, remove, bring back
//   anything else     original or mark  refused                   set aside, bring back
//
// "link" is for bind mounts: make a place, mount. "bring back" is for a mark: remove it.
// A stop must not fail for something foreign, which endangers no data: cluster managers would fence
// the node. Only a foreign mount cannot be set aside, and stays. A file that an edit has put in
// place of a running link is dealt with before the plan; see edits.hpp.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/step.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::drbdlinks {

// The mark of absence is a symbolic link with this text, which leads nowhere.
constexpr const char* absence_mark = "(drbdlinks: nothing was here)";

enum class at_source : std::uint8_t { nothing, our_link, our_place, our_mount, something };
enum class with_suffix : std::uint8_t { nothing, absence, original };
enum class at_destination : std::uint8_t { nothing, directory, file };

struct view {
    at_source source = at_source::nothing;
    with_suffix kept = with_suffix::nothing;
    bool is_directory = false; // the place or the mount at the source
    bool needs_label = false;  // a link there lacks the SELinux context of what stood there
    // Of something else at the source:
    bool is_mount = false;
    bool is_stale_mount = false; // it is ours, but the destination was replaced later
    std::string free_name{};     // to which it can be renamed
};

enum class condition : std::uint8_t { down, up, broken };

condition condition_of(const link& of, const view& seen);
// For one that is broken: what is wrong with it, in a sentence.
std::string trouble_of(const link& of, const std::string& suffix, const view& seen);

// What a stop has to tell about something foreign at the source; else empty.
std::string warning_of_stop(const link& of, const std::string& suffix, const view& seen);

// Errors: what is there can't be told from something that is not drbdlinks' own.
result<std::vector<step>> plan_start(const link& of, const std::string& suffix, const view& seen,
                                     at_destination there);
result<std::vector<step>> plan_stop(const link& of, const std::string& suffix, const view& seen);

} // namespace lockstep::drbdlinks
