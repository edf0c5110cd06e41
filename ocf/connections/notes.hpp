// Notes each TCP connection to an address when its first packet arrives.
//
// The file is a ring of lines of one length, each with "SERVER:PORT CLIENT:PORT" or blank. A write
// thus needs no commit of the file system's journal. A packet socket also sees the connections that
// NAT forwards to a container.
#pragma once

#include <string>

#include "kernel/base/error.hpp"
#include "ocf/connections/served_address.hpp"

namespace lockstep::ocf {

// Goes to the background, until `mark_file` is removed. It returns at once if another process
// notes.
result<> note_in_background(const served_address& address, const std::string& file,
                            const std::string& mark_file);

} // namespace lockstep::ocf
