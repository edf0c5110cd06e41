// What is to be done on this node for a set of answers. Pure. What an earlier run has done is left
// out, so that one that was interrupted can be repeated.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "daemon/cli/setup/answers.hpp"
#include "daemon/cli/setup/survey.hpp"

namespace lockstep::setup {

constexpr const char* example_suffix = ".example";

struct planned_file {
    enum class way : std::uint8_t { create, append, beside_example };
    std::string path;
    std::string text;
    way how = way::create;
};

using command = std::vector<std::string>;

struct plan {
    std::vector<command> key_commands; // they run before any file refers to the keys
    std::vector<planned_file> files;
    std::vector<command> commands; // that need no other node
    bool brings_data = false;
    bool loads_clone = false;    // into Pacemaker
    bool lacks_failover = false; // two nodes, of which neither can go on alone
};

// Each node computes the same name, and the clusters of one quorum device get different ones.
std::string cluster_name_of(const answers& wanted);
std::string members_text(const answers& wanted);

std::string resource_file_of(const answers& wanted);
std::string pacemaker_file_of(const answers& wanted);

std::string resource_text(const answers& wanted);
// The promotable clone ms_NAME, in crmsh's language.
std::string pacemaker_text(const answers& wanted);

// They end with the resource up on this node. `generation` is for data that the disk has already.
std::vector<command> commands_for_disk(const std::string& resource, const disk_use& use,
                                       disk_content disk, std::uint64_t generation);

// An error: something is in the way.
result<std::vector<planned_file>> files_for(const answers& wanted, const survey& here);

plan plan_for(const answers& wanted, const survey& here, std::vector<planned_file> files,
              disk_content disk);

std::string text_of(const plan& what, const answers& wanted);

// What is left to people.
std::string what_comes_next(const plan& what, const answers& wanted);

} // namespace lockstep::setup
