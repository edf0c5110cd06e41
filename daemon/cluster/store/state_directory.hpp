// What a daemon keeps on its disk: its part of the record, which links it has dropped, and whether
// its node is on standby. All are on the disk before anybody hears that they are.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "daemon/arbiter/codec.hpp"
#include "daemon/arbiter/record.hpp"
#include "daemon/cluster/store/kept_file.hpp"
#include "daemon/cluster/store/node_names.hpp"
#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

class state_directory {
public:
    // Makes the directory where it is missing (mode 0700; those above it must be there), and holds
    // it: a second daemon gets an error.
    static result<state_directory> open(const std::string& path);

    // None where there is no file: this node has no part of any record. A file that does not decode
    // is an error and stays as it is.
    result<std::optional<arbiter::ledger_state>> load() const;
    // The same for a program that does not hold the directory, beside the daemon that does.
    static result<std::optional<arbiter::ledger_state>> look_into(const std::string& path);
    // Durable when it returns. After an error the disk holds this state or the one before, whole.
    result<> save(const arbiter::ledger_state& state,
                  std::uint8_t format = arbiter::state_format());

    // Returns the conflict if `state` was stored for other nodes. Otherwise it stores these names,
    // at the latest before the next state. State of a release that stored no names fits any.
    std::optional<error> adopt_names(const node_names& current, const arbiter::ledger_state& state);
    // For a program that does not hold the directory. Empty if no names are stored.
    static result<node_names> names_in(const std::string& path);

    // The resources whose link was dropped for a promotion, and is to be connected again.
    result<std::set<std::string>> dropped() const;
    // Those named become members of that set, or are none any more; the others stay as they are.
    result<> keep_dropped(const std::map<std::string, bool>& changes);

    // Whether a person wants this node to run nothing. Not where no daemon has ever been told so.
    result<bool> standby() const;
    result<> keep_standby(bool standby);

    // The history of failovers and the maintenance marks; empty if there are none.
    result<std::string> notes() const;
    result<> keep_notes(const std::string& text);

    const std::string& path() const { return path_; }

private:
    state_directory(std::string path, owned_fd directory, owned_fd lock);
    result<> save_names();

    std::string path_;
    owned_fd directory_;
    owned_fd lock_;
    kept_file state_;
    kept_file dropped_;
    kept_file standby_;
    kept_file notes_;
    kept_file names_file_; // apart from the state, so that older releases can read that
    node_names names_;
    bool are_names_saved_ = true;
};

} // namespace lockstep::daemon
