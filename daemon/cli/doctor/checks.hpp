// What can be wrong with a cluster's set-up, by subject. Pure: each looks at the set-up, and adds
// what it finds.
#pragma once

#include "daemon/cli/doctor/finding.hpp"
#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::doctor {

// Hosts are called the same by uname -n, drbd.conf, corosync and Pacemaker.
void check_names(const setup& all, findings& into);
// A Primary that loses its peer asks somebody who can answer.
void check_fencing(const setup& all, findings& into);
// Somebody can turn a node off, where that is needed.
void check_devices(const setup& all, findings& into);
// Corosync's ways to count votes.
void check_quorum(const setup& all, findings& into);
// Times that have to be longer or shorter than others.
void check_times(const setup& all, findings& into);
// Pacemaker's clones of replicated resources: options, monitors, places.
void check_clones(const setup& all, findings& into);
// What uses a replicated device runs where it is promoted, and later.
void check_users(const setup& all, findings& into);
// Who may read and change what root acts on, and programs that are not there.
void check_files(const setup& all, findings& into);
// Services that are named so that nobody can see whether they run.
void check_units(const setup& all, findings& into);
// Mount steps with a wrong device, or whose directories cover each other or the system's files.
void check_mounts(const setup& all, findings& into);
// Service addresses that no host can have, or that the files give to a node or another service.
void check_addresses(const setup& all, findings& into);
// The same for one step, which need not be among those of `all`.
result<> check_address(const setup& all, const address_step& step);
// Options that the engine of a mesh refuses.
void check_mesh_options(const setup& all, findings& into);

// All of them.
void examine(const setup& all, findings& into);

} // namespace lockstep::doctor
