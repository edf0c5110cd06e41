// One attempt to remove mounts together with the mounts below them.
//
// The calling process enters other mount namespaces and stays there, so it must have one thread,
// and should exit afterwards.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "agent/freeze/freeze_record.hpp"
#include "daemon/services/mounts/mount_table.hpp"

namespace lockstep::mounts {

struct removal_report {
    std::vector<std::string> removed;
    std::vector<std::string> refusals; // a sentence for each mount that stays
    bool is_busy = false;              // a later attempt may remove one of these
    std::set<pid_t> users;
};

class mount_removal {
public:
    explicit mount_removal(int proc) : proc_(proc) {}

    // Also removes mounts that were made from an earlier device of that name.
    removal_report remove_devices(const std::vector<std::string>& devices);
    removal_report remove_mount(mount_id id);

private:
    using selection = std::function<bool(const mount_entry&)>;

    bool thaw(const mount_table& table, const selection& is_selected);
    bool is_used_with_other_mounts(const mount_table& own, const selection& is_selected);
    void remove_in_other_namespaces(const mount_table& own, const selection& is_selected);
    void remove_selected(const mount_table& table, const selection& is_selected);
    void sync(const mount_table& table, const selection& is_selected) const;
    bool remove_tree(const mount_table& table, const mount_entry& top);
    bool unmount(const mount_entry& mount);
    bool unmount_covered(const mount_entry& mount);
    bool is_visible(const mount_entry& mount) const;
    bool note_users(const mount_entry& mount);
    bool refuse(const mount_entry& mount, const std::string& reason);

    const int proc_;
    std::set<dev_t> file_systems_; // all of whose mounts are to be removed
    std::string place_;            // describes the current namespace; empty for the caller's
    std::map<dev_t, freeze::freeze_record> thawed_; // their locks keep new freezes away
    removal_report report_;
};

} // namespace lockstep::mounts
