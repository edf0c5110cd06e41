#include "daemon/handlers/occasion.hpp"

#include <initializer_list>
#include <utility>

namespace lockstep::handlers {

namespace {

std::string first_of(const variables& from, std::initializer_list<const char*> names) {
    for (const char* const name : names) {
        const char* const value = from(name);
        if (value != nullptr && *value != '\0') {
            return value;
        }
    }
    return {};
}

} // namespace

std::string occasion::with_volume() const {
    return volume.empty() ? resource : resource + "/" + volume;
}

std::string occasion::place() const {
    std::string text = "resource " + resource;
    const auto add = [&text](const char* name, const std::string& value) {
        if (!value.empty()) {
            text += std::string(", ") + name + " " + value;
        }
    };
    add("volume", volume);
    add("minor", minors);
    add("disk", disk);
    add("peer", peer);
    return text;
}

occasion read_occasion(handler what, std::string node, std::string resource,
                       const variables& from) {
    occasion event;
    event.what = what;
    event.node = std::move(node);
    event.resource = std::move(resource);
    event.volume = first_of(from, {"DRBD_VOLUME"});
    event.minors = first_of(from, {"DRBD_MINOR", "DRBD_MINOR_0"});
    event.disk = first_of(from, {"DRBD_LL_DISK", "DRBD_BACKING_DEV"});
    event.peer = first_of(from, {"DRBD_PEER", "DRBD_PEERS", "DRBD_PEER_ADDRESS"});
    event.connection = first_of(from, {"DRBD_CSTATE"});
    return event;
}

} // namespace lockstep::handlers
