// The interface of the program lockstep-unmount, which does all that may wait for a device.
//
//   device DEVICE...   Thaws and syncs their file systems, and removes all their mounts in all
//                      mount namespaces, and the mounts below these.
//   mount ID           Removes one mount of the caller's namespace, and the mounts below it.
//   sync DEVICE...     Syncs the file systems on these devices and on those stacked on them, and
//                      gives up after sync_limit.
//   reads DIRECTORY    Tests that the file system there can be read.
//   writes DIRECTORY   Tests that it accepts a new file, which has no name and is gone at once.
//   thaw DIRECTORY     Thaws the file system there.
//   thaw-abandoned DIRECTORY
//                      Does that only if Lockstep has frozen it, and that process is dead. Both
//                      tests begin with this.
//   repair DEVICE      Becomes `e2fsck -p` if the file system there is marked for a check.
//   full DIRECTORY...  Prints a line about the first file system that is full, or nearly so.
//
// The program tries once and kills no process. Its output has a line for each removed mount and
// for each process that prevents a removal. The reason for a failure goes to standard error.
#pragma once

#include <chrono>
#include <string_view>

namespace lockstep::mounts {

constexpr int exit_busy = 1;   // a later attempt may succeed
constexpr int exit_failed = 2; // waiting will not help
constexpr int exit_broken = 3; // the file system has failed a test

constexpr std::string_view removed_label = "unmounted ";
constexpr std::string_view user_label = "user "; // followed by the PID, a blank and a description

constexpr std::chrono::seconds sync_limit{10};

} // namespace lockstep::mounts
