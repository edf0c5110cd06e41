// The volumes of a project on its resource: DIRECTORY/compose-volumes has an entry for each key.
//
// While the service runs, each entry is mounted over the directory that the engine has for the
// volume on this node. The compose file therefore stays as it is, and so do the engine's own files.
#pragma once

#include <optional>
#include <set>
#include <span>
#include <string>

#include "daemon/services/containers/engine.hpp"

namespace lockstep::containers {

class volume_store {
public:
    explicit volume_store(std::string directory)
        : directory_(std::move(directory)), path_(directory_ + "/compose-volumes") {}

    const std::string& path() const { return path_; }
    // That of the file system; none if the resource is not mounted.
    std::optional<dev_t> device() const;
    std::set<std::string> keys() const;
    bool has_volumes_of(const container& it) const;

    // Notes that this node has volumes that the store lacks. No other node then starts the project
    // with empty ones.
    result<> announce(std::span<const container> all) const;
    // Makes the copies that `add` has made of these volumes their entries.
    result<> link_copies(std::span<const container> all) const;
    // Copies each volume that has no entry. The containers must not run.
    result<> take(std::span<const container> all) const;

    // Compose refuses to start without an external volume.
    result<> create_external_volumes(const engine& in) const;
    result<> mount_all(const engine& in, std::span<const container> all) const;
    result<> unmount_all() const;
    // A backup of the engine's directories must not take this node's old data for the present ones.
    // They are renamed as those of drbdlinks are, unless another container uses them.
    result<> hide_originals(const inventory& found) const;

private:
    std::string draft_of(const std::string& key) const;
    result<> take_one(const std::string& key, const mount& volume) const;

    std::string directory_;
    std::string path_;
};

} // namespace lockstep::containers
