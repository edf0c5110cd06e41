// The queries and actions about the disks and the engine of one node.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/config/tree.hpp"
#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

// A volume of a host. The node's own files need not have it.
struct replica_disk {
    unsigned minor = 0;
    std::string disk{};
    std::string meta_disk = "internal";
    std::string meta_index{};

    static replica_disk of(const config::volume& volume);
    config::volume volume() const;
    LOCKSTEP_FIELDS(replica_disk, minor, disk, meta_disk, meta_index)
};

using disks_by_node = std::map<std::string, std::vector<replica_disk>>;

struct disk_state {
    std::uint64_t bytes = 0;
    std::uint64_t meta_bytes = 0;
    std::string content{}; // of a new disk, such as "ext4"; empty: nothing that is known
    std::string group{};   // of a logical volume
    std::uint64_t extent_bytes = 0;
    std::uint64_t free_bytes = 0; // in that group
    unsigned slots = 0;           // of its metadata of v09; 0: they are of v08

    LOCKSTEP_FIELDS(disk_state, bytes, meta_bytes, content, group, extent_bytes, free_bytes, slots)
};

// The largest device that fits on a disk of that size. `slots`: as in disk_state.
std::uint64_t usable_bytes(const replica_disk& it, const disk_state& state, std::uint64_t bytes,
                           unsigned slots);

// It fails for a new disk that is in use, and for another one without metadata.
struct read_disks {
    static constexpr const char* name = "read-disks";
    using answer = std::vector<disk_state>;
    disks_by_node disks{};
    bool are_new = false;

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_disks, disks, are_new)
};

struct read_engine {
    static constexpr const char* name = "read-engine";
    struct answer {
        bool is_up = false;
        bool is_up_to_date = false;
        std::vector<std::uint64_t> device_bytes{}; // of each volume
        std::string growth_problem{};              // why a mounted file system could not grow
        std::vector<std::string> file_systems{};   // "ext4 at /srv/r0"
        bool has_unused_room = false;              // a file system is not known to fill its device

        LOCKSTEP_FIELDS(answer, is_up, is_up_to_date, device_bytes, growth_problem, file_systems,
                        has_unused_room)
    };
    std::string resource{};
    bool measures_file_systems = false; // for has_unused_room

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_engine, resource, measures_file_systems)
};

struct enlarge_disks {
    static constexpr const char* name = "enlarge-disks";
    std::map<std::string, std::map<std::string, std::uint64_t>> bytes{}; // by node, then by path

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(enlarge_disks, bytes)
};

// It fails if LVM would refuse, and answers with a warning for each thin pool that lacks the room.
struct try_enlargement {
    static constexpr const char* name = "try-enlargement";
    using answer = std::vector<std::string>;
    enlarge_disks wanted{};

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(try_enlargement, wanted)
};

// The UUID marks the metadata as those of this change.
struct create_metadata {
    static constexpr const char* name = "create-metadata";
    disks_by_node disks{};
    unsigned slots = 0;
    std::uint64_t uuid = 0;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(create_metadata, disks, slots, uuid)
};

// Takes the resource down, and erases the disks whose metadata have this UUID. A disk may have
// another name after a boot, so the name alone is not trusted.
struct drop_replica {
    static constexpr const char* name = "drop-replica";
    std::string resource{}; // empty: it stays up
    disks_by_node disks{};
    std::uint64_t uuid = 0;
    std::string keeps_data{}; // the node whose disk loses only its metadata

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(drop_replica, resource, disks, uuid, keeps_data)
};

// Now, and at each boot.
struct start_replica {
    static constexpr const char* name = "start-replica";
    std::string resource{};

    bool is_optional = false; // the node need not be a host of it
    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(start_replica, resource, is_optional)
};

// The resource is down meanwhile.
struct add_bitmap_slots {
    static constexpr const char* name = "add-bitmap-slots";
    std::string resource{};
    unsigned slots = 0;

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(add_bitmap_slots, resource, slots)
};

// Those that are mounted.
struct grow_file_systems {
    static constexpr const char* name = "grow-file-systems";
    std::string resource{};

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(grow_file_systems, resource)
};

} // namespace lockstep::daemon
