// The configuration that a recipe stands for. No I/O.
#pragma once

#include <set>
#include <string>

#include "daemon/cli/recipe/recipe.hpp"

namespace lockstep::recipe {

std::string links_file_of(const std::string& resource);

// The recipe's own files, the configuration of drbdlinks, and the conditions of its units.
// Pacemaker also needs a drop-in, so that a shutdown moves the service before systemd stops its
// units. `mounted`: the links that are bind mounts.
std::map<std::string, std::string> node_files(const recipe& what, const std::string& resource,
                                              bool is_for_pacemaker,
                                              const std::set<std::string>& mounted = {});

// What the administrator must know to keep the backups of the service right; whole lines.
std::string backup_advice(const recipe& what, const std::string& resource,
                          const std::set<std::string>& mounted);

struct additions {
    std::string services;         // the block; empty under Pacemaker
    bool rehearses = false;       // weekly, unless the file has a schedule for the resource
    std::set<std::string> with{}; // only together with `services`
};

// lockstep.conf with these in the section of the resource, which is added if it is missing. All
// other text stays as it is.
result<std::string> with_statements(const std::string& bytes, const std::string& file,
                                    const std::string& resource, const additions& wanted);

// With steps `address` that name no interface, for nodes that name it differently.
recipe without_interface(recipe what, const std::string& resource);

std::string group_of(const std::string& resource);
std::string primitive_name(const recipe& what, const std::string& resource, std::size_t step);
// In crmsh's language: the steps as a group on the promoted instance of `clone`.
result<std::string> crm_text(const recipe& what, const std::string& resource,
                             const std::string& clone);

} // namespace lockstep::recipe
