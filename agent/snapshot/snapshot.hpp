// A snapshot of all volumes of this node's replica, at one moment. The engine keeps it while this
// object lives, or a server of one of its images.
#pragma once

#include <map>
#include <string>

#include "agent/snapshot/undo_image.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::snapshots {

// Of the engine of that resource on this node.
result<control::snapshot> state_of(const std::string& resource);

class snapshot {
public:
    struct volume {
        std::uint32_t minor;
        undo_image image;
    };

    // `room_mib` limits the overwritten blocks of each volume, and also the writes to its image.
    static result<snapshot> take(const std::string& resource, std::uint32_t room_mib);

    std::map<std::uint32_t, volume>& volumes() { return volumes_; }
    // No image has refused a request so far, and the engine still saves every block.
    bool is_intact() const;
    // Fails with the cause unless the snapshot was intact until now. Later reads fail.
    result<> end();

private:
    result<> open_image(const control::volume_snapshot& of, std::uint32_t room_mib);

    std::string resource_;
    std::uint64_t id_ = 0;
    owned_fd claim_;
    std::map<std::uint32_t, volume> volumes_;
};

} // namespace lockstep::snapshots
