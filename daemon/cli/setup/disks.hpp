// The disks of this node: which could be taken, and whether one can.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::setup {

struct unused_disk {
    std::string path; // one that outlives a boot, where there is such
    std::string size;
    std::string content; // "ext4"; empty: nothing that is known
};

std::vector<unused_disk> unused_disks();

// What wipefs finds there, such as "ext4" or "drbd".
result<std::set<std::string>> signatures_on(const std::string& path);

result<> check_disk_is_free(const std::string& path);

bool is_mounted_at(const std::string& device, const std::string& directory);

// Whether a new file system of that type and size would have inodes for so many files.
result<> check_inodes(const std::string& type, std::uint64_t bytes, std::uint64_t files);

enum class disk_content : std::uint8_t {
    nothing,
    data,     // with room for metadata behind it
    metadata, // of an earlier run with the same answers
};

struct disk_use {
    std::string path;
    std::string minor;
    bool keeps_data = false;    // else the first sync overwrites it
    bool is_configured = false; // the resource's file is there already
    bool is_in_mesh = false;
    bool has_spare_slots = false;  // a blank disk of a pair gets the metadata of a mesh
    std::uint64_t device_uuid = 0; // for new metadata; 0: a random one
};

// Writes nothing. An error: why it can't be taken without a loss.
result<disk_content> examine_disk(const disk_use& use);

} // namespace lockstep::setup
