// What podman and Docker report of containers and volumes by `inspect`. Pure.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::containers {

constexpr std::size_t inspection_bytes_max = std::size_t{64} << 20U;

struct mount {
    enum class kind : std::uint8_t {
        bind,    // a path of the node; also a volume that only names such a path
        volume,  // a directory of the engine
        remote,  // a volume that each node mounts from a server
        plugin,  // a volume of another driver
        nothing, // it holds no data, as a tmpfs does
    };

    kind is = kind::nothing;
    std::string source{};
    std::string destination{};
    std::string volume{}; // its name
    bool is_writable = true;
    bool is_unused = false;  // podman will change the owner of the volume at its first use
    bool is_visible = false; // the running container sees the resource there; see kernel_view.hpp
};

struct published_port {
    std::string address; // empty: all addresses of the node
    std::uint16_t outside = 0;
    std::uint16_t inside = 0;
    bool is_tcp = true;
};

struct container {
    std::string id{};
    std::string name{};
    std::string image{};
    std::string image_id{};

    // These are the labels of compose; `project` is empty for other containers.
    std::string project{};
    std::string service{};
    std::string number{};
    std::string directory{};
    std::vector<std::string> files{};
    std::vector<std::string> environment_files{};
    bool is_one_off = false;

    std::string status{}; // "running", "exited", ...
    int exit_code = 0;
    bool is_unhealthy = false;
    pid_t pid = 0;
    std::time_t created = 0;
    std::time_t started = 0;
    std::string restart_policy{}; // empty: none

    std::vector<mount> mounts{};
    std::vector<published_port> ports{};
    std::set<std::string> networks{};
    std::vector<std::string> node_files{}; // devices, and files that podman reads at the creation
    std::vector<std::string> secrets{};    // those that podman keeps
    bool uses_host_network = false;
    std::string layer_directory{}; // empty: the storage driver has no such directory

    bool runs() const { return status == "running"; }
    bool has_process() const { return runs() || status == "paused" || status == "restarting"; }
    // It stays the same when compose creates the container anew.
    std::string role() const { return service + "+" + number; }
};

// The oldest comes first, so each container follows those on which it depends.
result<std::vector<container>> parse_containers(std::string_view inspected);

// Completes the mounts of volumes, from the output of `volume inspect`.
result<> apply_volumes(std::string_view inspected, std::vector<container>& all);

bool is_anonymous(const mount& volume);
// The name under which the resource keeps a volume. It is the same on each node and at each start.
std::string key_of(const container& user, const mount& volume);
// Keys with this prefix continue with the name of a volume that compose may not create.
constexpr std::string_view external_prefix = "external+";

} // namespace lockstep::containers
