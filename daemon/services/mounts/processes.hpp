// What /proc says about the users of mounts. `proc` is a descriptor of that directory.
#pragma once

#include <sys/types.h>

#include <set>
#include <string>
#include <vector>

#include "daemon/services/mounts/mount_table.hpp"

namespace lockstep::mounts {

std::vector<pid_t> all_processes(int proc);

// Processes with an open or mapped file, a working directory, a root or a bound socket on one of
// these mounts. fuser(1) cannot do this: it names the users of all mounts of a file system, which
// for a bind mount of /dev would be every process.
std::set<pid_t> users_of(int proc, const std::set<mount_id>& mounts);

// The mounts of a file system in the namespaces of all processes.
std::set<mount_id> mounts_of_processes(int proc, dev_t file_system);

// "bash (123)"
std::string name_of_process(int proc, pid_t pid);

} // namespace lockstep::mounts
