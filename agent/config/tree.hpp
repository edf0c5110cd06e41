// What a drbd.conf says: the parser fills it in, resolve.hpp completes it, dump.hpp prints it.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "agent/config/diagnostics.hpp"

namespace lockstep::config {

struct option {
    std::string name; // 8.4 spelling
    // As written, without quotes; flags are "yes" or "no". Absent for a bare word (plugin lines,
    // stacked-timeouts).
    std::optional<std::string> value;
    position at;
    bool verbatim = false;  // printed without quotes (a list of host names)
    bool inherited = false; // came from a less specific place
};

using option_list = std::vector<option>;

// Null if the list has no option of that name. Of several the first is found, which is the one
// that counts for handlers.
const option* find_option(const option_list& list, std::string_view name);
// The last one: the one that counts for drbdsetup, which is given them all.
const option* find_last_option(const option_list& list, std::string_view name);
bool has_tls(const option_list& net);
bool has_auto_promote(const option_list& resource_options);

struct socket_address {
    std::string family; // ipv4, ipv6, ssocks or sdp
    std::string host;   // without brackets
    std::string port;

    std::string setup_text() const; // "ipv4:10.0.0.1:7788", "ipv6:[::1]:7788"
};

struct proxy_section {
    std::vector<std::string> on_hosts;
    std::optional<socket_address> inside;
    std::optional<socket_address> outside;
    option_list options;
    option_list plugins;
};

struct volume {
    unsigned number = 0;
    bool is_in_mesh = false; // and so has metadata of v09
    bool implicit = false;   // written without `volume 0 { }`
    std::optional<std::string> device;
    std::optional<unsigned> minor;
    std::optional<std::string> disk; // a path; "none" for an intentionally diskless node
    std::optional<std::string> meta_disk;
    std::optional<std::string> meta_index; // "internal", "flexible" or a number
    std::optional<bool> tiebreaker;        // of a diskless host; unset means yes
    option_list disk_options;
    position at;

    bool diskless() const { return disk == "none"; }
    bool internal_metadata() const { return meta_disk == "internal"; }
    // The device that holds the metadata.
    const std::string& metadata_device() const { return internal_metadata() ? *disk : *meta_disk; }
};

struct resource;

struct host_section {
    std::vector<std::string> names; // for floating: the address; never empty after resolve
    bool by_address = false;        // floating
    bool this_host = false;         // _this_host of `drbdsetup show`
    bool remote_host = false;       // _remote_host
    std::optional<socket_address> address;
    std::optional<socket_address> alternate_address;
    std::vector<volume> volumes; // sorted by number
    std::optional<proxy_section> proxy;
    option_list resource_options;       // this host only
    std::optional<std::string> node_id; // DRBD 9
    std::string stacked_on;             // name of the lower resource; empty if not stacked
    const resource* lower = nullptr;    // set by resolve
    position at;

    bool has_name(std::string_view name) const;
    std::string names_text(char separator = ' ') const;
    // Its certificate must have one of them. A floating host has only its address.
    std::string certificate_names() const {
        return by_address && address ? address->host : names_text(',');
    }
    const volume* find_volume(unsigned number) const;
};

// connection {} of DRBD 9; or two hosts of a connection-mesh.
struct connection {
    struct end {
        std::string name;
        std::optional<socket_address> address; // complete when its resource has been read
        std::optional<std::string> port;
        position at;
        const host_section* host = nullptr;      // likewise
        std::optional<socket_address> outside{}; // as the other end reaches it through NAT
    };
    struct volume_options {
        unsigned volume;
        option_list list;
        position at;
    };

    std::vector<end> ends;         // two for each path
    bool only_names_hosts = false; // connection-mesh
    option_list net_options;
    option_list disk_options;
    std::vector<volume_options> volumes;
    position at;
    // Of `drbdsetup show`, whose first end is this host.
    std::string peer_node_id;
    bool is_standalone = false;
};

// resource {} and common {} alike.
struct resource {
    std::string name;
    position start;
    std::vector<volume> volumes; // given at resource level, inherited by every host
    std::vector<std::unique_ptr<host_section>> hosts;
    // Only of a mesh: what the one of a pair says is in the resource and its hosts.
    std::vector<connection> connections;
    option_list net_options;
    option_list disk_options;
    option_list resource_options;
    option_list startup_options;
    option_list handlers;
    option_list proxy_options;
    option_list proxy_plugins;
    std::vector<std::string> become_primary_on;
    bool stacked_timeouts = false;
    bool stacked_on_one = false; // has a stacked-on-top-of section
    std::string template_path;   // template-file, absolute; empty if there is none
    // Its common {}, which stands in for the document's.
    std::unique_ptr<resource> template_common;

    // Set by resolve for the node that asks.
    host_section* me = nullptr;
    host_section* peer = nullptr;
    bool ignored = false; // this node is not mentioned
    bool stacked = false; // stacked on this node
    // It has errors of its own: document::set_aside takes it away.
    bool unusable = false;

    // It is configured as in DRBD 9, even if it has fewer than two connections.
    bool has_drbd_9_form = false;

    // Of `drbdsetup show`: it lists the options of options::written_options also at their default.
    bool shows_written_defaults = false;

    bool is_mesh() const { return has_drbd_9_form || !connections.empty(); }
};

enum class usage_count : unsigned char { yes, no, ask };

// In seconds.
struct global_options {
    unsigned minor_count = 0; // 0: not given
    unsigned dialog_refresh_s = 1;
    bool disable_ip_verification = false;
    bool udev_always_use_vnr = false;
    config::usage_count usage_count = usage_count::ask;
    unsigned cmd_timeout_short_s = 5;
    unsigned cmd_timeout_medium_s = 121;
    unsigned cmd_timeout_long_s = 600;
};

inline constexpr global_options default_globals{};

using version_numbers = std::array<unsigned, 3>;

// What this suite is compatible with.
inline constexpr version_numbers compatible_version{8, 4, 11};

struct document {
    // Of the driver that is in charge; require-drbd-module-version-... compares with it.
    version_numbers driver_version = compatible_version;
    bool is_drbd_9_mode = false;                     // set by reader::read_file()
    std::vector<std::unique_ptr<source_file>> files; // all that were read, the first is the root
    global_options global;
    std::unique_ptr<resource> common;                 // null if there is none
    std::vector<std::unique_ptr<resource>> resources; // changed only by add() and set_aside()
    // Those that have errors. They may lack anything, and are here only to be spoken of.
    std::vector<std::unique_ptr<resource>> unusable;

    void add(std::unique_ptr<resource> read);
    resource* find_resource(std::string_view name) const;
    const resource* find_unusable(std::string_view name) const;
    // Takes the unusable ones out of `resources`.
    void set_aside();

private:
    std::unordered_map<std::string, resource*> by_name_;
};

} // namespace lockstep::config
