#include "agent/drbdsetup/command_table.hpp"

#include <algorithm>
#include <array>

namespace lockstep::drbdsetup {

namespace {

using control::command;
using text = std::string_view;
using kind = option_kind;

constexpr std::int64_t max_sectors = 2199023255552;

constexpr own_option flag(text name, char short_name, bool ours = false) {
    own_option made;
    made.name = name;
    made.short_name = short_name;
    made.ours = ours;
    return made;
}

constexpr own_option boolean(text name, text alias = {}, bool ours = false) {
    own_option made;
    made.name = name;
    made.kind = kind::boolean;
    made.alias = alias;
    made.ours = ours;
    return made;
}

constexpr own_option number(text name, std::int64_t min, std::int64_t max, std::int64_t initial,
                            char scale, text unit, text refused = {}) {
    own_option made;
    made.name = name;
    made.kind = kind::number;
    made.min = min;
    made.max = max;
    made.default_value = initial;
    made.scale = scale;
    made.unit = unit;
    made.refused = refused;
    return made;
}

// drbd-utils 8.4 lacks it.
constexpr own_option added(own_option option) {
    option.ours = true;
    return option;
}

constexpr own_option node_id(text name) {
    return added(number(name, 0, control::max_node_id, 0, '1', {}));
}

constexpr own_option words(text name, char short_name, bool argument_may_lack) {
    own_option made;
    made.name = name;
    made.short_name = short_name;
    made.kind = kind::text;
    made.argument_may_lack = argument_may_lack;
    return made;
}

constexpr own_option address(text name, text refused) {
    own_option made;
    made.name = name;
    made.kind = kind::address;
    made.refused = refused;
    return made;
}

constexpr text one_pair = "a resource has one pair of addresses; use bonding of the interfaces "
                          "for a second path";
constexpr text fixed_layout = "the activity log is laid out by drbdmeta create-md "
                              "(--al-stripes, --al-stripe-size-kB) and does not move online";

constexpr std::array disk_arguments{text("lower_dev"), text("meta_data_dev"),
                                    text("meta_data_index")};
constexpr std::array minor_arguments{text("resource"), text("minor"), text("volume")};

constexpr std::array primary_options{boolean("force", "overwrite-data-of-peer"),
                                     boolean("peer-outdated", {}, true)};
constexpr std::array force_options{boolean("force")};
constexpr std::array down_options{boolean("force", {}, true)};
// Of DRBD 9.
constexpr std::array secondary_options{boolean("force", {}, true)};
constexpr std::array detach_options{boolean("force"), boolean("diskless", {}, true)};
constexpr std::array minor_options{
    boolean("diskless", {}, true),
    added(number("discard-granularity", 0, options::discard_granularity_bytes_max, 4096, '1',
                 "bytes"))};
constexpr std::array check_options{
    added(number("limit", 0, control::max_limit_ms, 0, '1', "milliseconds"))};
constexpr std::array connect_options{boolean("tentative", "dry-run"), boolean("discard-my-data"),
                                     address("alternate-address", one_pair),
                                     address("alternate-peer-address", one_pair)};
constexpr std::array resize_options{
    number("size", 0, max_sectors, 0, 's', "bytes"), boolean("assume-peer-has-space"),
    boolean("assume-clean"), number("al-stripes", 1, 1024, 1, '1', {}, fixed_layout),
    number("al-stripe-size-kB", 4, 16777216, 32, 'k', {}, fixed_layout)};
constexpr std::array invalidate_options{boolean("reset-bitmap", {}, true),
                                        node_id("sync-from-peer-node-id")};
constexpr std::array invalidate_remote_options{boolean("reset-bitmap", {}, true)};
constexpr std::array suspend_options{boolean("bdev-freeze", {}, true)};
constexpr std::array uuid_options{boolean("clear-bitmap"), boolean("force-resync", {}, true)};
constexpr std::array verify_options{number("start", 0, max_sectors, 0, 's', "bytes"),
                                    number("stop", 0, max_sectors, 0, 's', "bytes")};
constexpr std::array show_options{flag("show-defaults", 'D'), flag("json", 'j', true)};
constexpr std::array status_options{flag("verbose", 'v'), flag("statistics", 's'),
                                    words("color", 'c', true), flag("json", 'j', true)};
constexpr std::array events_options{flag("minors-only", 0, true)};
constexpr std::array events2_options{flag("timestamps", 'T'), flag("statistics", 's'),
                                     flag("now", 'n'),        flag("full", 'f', true),
                                     flag("diff", 'i', true), flag("poll", 'p', true)};
constexpr std::array wait_options{
    words("wfc-timeout", 't', false), words("degr-wfc-timeout", 'd', false),
    words("outdated-wfc-timeout", 'o', false), words("wait-after-sb", 'w', true)};

constexpr section_use all_of(options::section section) {
    return {section, false};
}
constexpr section_use changeable(options::section section) {
    return {section, true};
}

constexpr section_use all_of(options::object object) {
    return {{}, false, object};
}
constexpr section_use changeable(options::object object) {
    return {{}, true, object};
}

class row_maker {
public:
    constexpr row_maker(text name, std::uint8_t contexts, text summary) {
        row_.name = name;
        row_.contexts = contexts;
        row_.summary = summary;
    }
    constexpr row_maker arguments(std::span<const text> list) const {
        row_maker next = *this;
        next.row_.arguments = list;
        return next;
    }
    constexpr row_maker options(std::span<const own_option> list) const {
        row_maker next = *this;
        next.row_.options = list;
        return next;
    }
    constexpr row_maker section(section_use use) const {
        row_maker next = *this;
        next.row_.section = use;
        next.row_.set_defaults = use.only_at_run_time;
        return next;
    }
    constexpr row_maker asks(command what) const {
        row_maker next = *this;
        next.row_.request = what;
        return next;
    }
    constexpr row_maker ours() const {
        row_maker next = *this;
        next.row_.ours = true;
        return next;
    }
    constexpr row_maker or_all() const {
        row_maker next = *this;
        next.row_.all_is_ours = true;
        return next;
    }
    constexpr row_maker or_several() const {
        row_maker next = *this;
        next.row_.takes_several = true;
        return next;
    }
    constexpr operator command_row() const { return row_; }

private:
    command_row row_;
};

constexpr options::section disk = options::section::disk;
constexpr options::section net = options::section::net;
constexpr options::section resource = options::section::resource;

// In the order of the original's help.
constexpr std::array<command_row, 38> table = {{
    row_maker("primary", on_minor, "Makes this node Primary.")
        .options(primary_options)
        .asks(command::primary)
        .or_several(),
    row_maker("secondary", on_minor, "Makes this node Secondary.")
        .options(secondary_options)
        .asks(command::secondary)
        .or_several(),
    row_maker("attach", on_minor, "Attaches a disk to a volume.")
        .arguments(disk_arguments)
        .section(all_of(disk))
        .asks(command::attach),
    row_maker("disk-options", on_minor, "Changes options of an attached disk.")
        .section(changeable(disk))
        .asks(command::disk_options),
    row_maker("detach", on_minor, "Detaches the disk of a volume.")
        .options(detach_options)
        .asks(command::detach),
    row_maker("connect", on_resource | on_connection, "Connects to the peer.")
        .options(connect_options)
        .section(all_of(net))
        .asks(command::connect),
    row_maker("net-options", on_connection, "Changes options of a connection.")
        .section(changeable(net))
        .asks(command::net_options),
    row_maker("disconnect", on_connection, "Ends the connection to the peer.")
        .options(force_options)
        .asks(command::disconnect),
    row_maker("resize", on_minor, "Uses the size that the disks have now.")
        .options(resize_options)
        .asks(command::resize),
    row_maker("resource-options", on_resource, "Changes options of a resource.")
        .section(changeable(resource))
        .asks(command::resource_options),
    row_maker("new-current-uuid", on_minor, "Begins a new data generation.")
        .options(uuid_options)
        .asks(command::new_current_uuid),
    row_maker("invalidate", on_minor, "Makes the local data a target of a full sync.")
        .options(invalidate_options)
        .asks(command::invalidate),
    row_maker("invalidate-remote", on_minor, "Makes the peer's data a target of a full sync.")
        .options(invalidate_remote_options)
        .asks(command::invalidate_remote),
    row_maker("pause-sync", on_minor, "Pauses the resync.").asks(command::pause_sync),
    row_maker("resume-sync", on_minor, "Resumes a paused resync.").asks(command::resume_sync),
    row_maker("suspend-io", on_minor, "Freezes application I/O.")
        .options(suspend_options)
        .asks(command::suspend_io),
    row_maker("resume-io", on_minor, "Resumes application I/O.").asks(command::resume_io),
    row_maker("outdate", on_minor, "Marks the local data as outdated.").asks(command::outdate),
    row_maker("verify", on_minor, "Compares the disks block by block.")
        .options(verify_options)
        .asks(command::verify),
    row_maker("down", on_resource, "Takes a resource down and ends its engine.")
        .options(down_options)
        .asks(command::down)
        .or_all(),
    row_maker("state", on_minor, "The old name of role."),
    row_maker("role", on_minor, "Prints local/peer role."),
    row_maker("sh-status", on_minor | on_resource | on_all, "Prints states for shell scripts."),
    row_maker("cstate", on_minor, "Prints the connection state."),
    row_maker("dstate", on_minor, "Prints local/peer disk state."),
    row_maker("show-gi", on_minor, "Draws the generation identifiers."),
    row_maker("get-gi", on_minor, "Prints the generation identifiers."),
    row_maker("show", on_minor | on_resource | on_all, "Prints the running configuration.")
        .options(show_options),
    row_maker("status", on_resource | on_all, "Prints the state of resources.")
        .options(status_options),
    row_maker("check-resize", on_minor, "Remembers the size of the disk for drbdmeta."),
    row_maker("events", on_minor | on_resource | on_all, "Prints changes of states.")
        .options(events_options),
    row_maker("events2", on_resource | on_all, "Prints the state, then each event.")
        .options(events2_options),
    row_maker("wait-connect", on_minor, "Waits for the connection.").options(wait_options),
    row_maker("wait-sync", on_minor, "Waits until the data is in sync.").options(wait_options),
    row_maker("new-resource", on_resource, "Starts the engine of a resource.")
        .section(all_of(resource)),
    row_maker("new-minor", on_nothing, "Makes a volume and its device.")
        .arguments(minor_arguments)
        .options(minor_options)
        .asks(command::new_minor),
    row_maker("del-minor", on_minor, "Removes a volume and its device.").asks(command::del_minor),
    row_maker("del-resource", on_resource, "Ends the engine of an empty resource.")
        .asks(command::del_resource),
}};

constexpr std::array<command_row, 4> our_table = {{
    row_maker("proc", on_all, "Prints what /proc/drbd would.").ours(),
    row_maker("check-peer", on_resource, "Finds out now whether the peer answers.")
        .options(check_options)
        .asks(command::check_peer)
        .or_several()
        .ours(),
    row_maker("outdate-peer", on_resource, "Marks a disconnected peer as Outdated.")
        .asks(command::outdate_peer)
        .or_several()
        .ours(),
    row_maker("restart-engine", on_resource, "Replaces a Primary's engine while its users wait.")
        .ours(),
}};

constexpr std::array<command_row, table.size() + our_table.size()> joined() {
    std::array<command_row, table.size() + our_table.size()> all = {};
    std::copy(table.begin(), table.end(), all.begin());
    std::copy(our_table.begin(), our_table.end(), all.begin() + table.size());
    return all;
}

constexpr auto all_commands = joined();

constexpr std::array a_node{text("node_id")};
constexpr std::array a_name{text("new_name")};
constexpr std::array a_minor{text("minor")};
constexpr std::array a_peer{text("peer_node_id")};
constexpr std::array a_peer_device{text("peer_node_id"), text("volume")};
constexpr std::array a_path{text("peer_node_id"), text("local-addr"), text("remote-addr")};

// A command of 8.4 with the resource first, and then these.
constexpr command_row by_resource(text of_8_4, std::span<const text> arguments, text name = {}) {
    command_row row = *std::ranges::find(table, of_8_4, &command_row::name);
    row.name = name.empty() ? of_8_4 : name;
    row.contexts = on_resource;
    row.arguments = arguments;
    row.takes_several = false;
    return row;
}

constexpr auto table_of_9 = std::to_array<command_row>({
    row_maker("new-resource", on_resource, "Starts the engine of a resource with a node ID.")
        .arguments(a_node)
        .section(all_of(options::object::resource))
        .asks(command::set_node_id),
    row_maker("resource-options", on_resource, "Changes options of a resource.")
        .section(changeable(options::object::resource))
        .asks(command::resource_options),
    row_maker("rename-resource", on_resource, "Renames a running resource on this node.")
        .arguments(a_name)
        .asks(command::rename_resource),
    row_maker("new-peer", on_resource, "Adds a peer.")
        .arguments(a_peer)
        .section(all_of(options::object::connection))
        .asks(command::new_peer),
    row_maker("forget-peer", on_resource, "Frees the bitmaps of a removed peer.")
        .arguments(a_peer)
        .asks(command::forget_peer),
    row_maker("del-peer", on_resource, "Disconnects and removes a peer.")
        .arguments(a_peer)
        .options(force_options)
        .asks(command::del_peer),
    row_maker("new-path", on_resource, "Sets the addresses of a connection.")
        .arguments(a_path)
        .asks(command::new_path),
    row_maker("del-path", on_resource, "Removes the addresses of a connection.")
        .arguments(a_path)
        .asks(command::del_path),
    row_maker("connect", on_resource, "Connects to the peer.")
        .arguments(a_peer)
        .options(std::span(connect_options).first(2))
        .asks(command::connect_peer),
    row_maker("net-options", on_resource, "Changes options of a connection.")
        .arguments(a_peer)
        .section(changeable(options::object::connection))
        .asks(command::net_options),
    row_maker("peer-device-options", on_resource, "Changes how a volume is resynced.")
        .arguments(a_peer_device)
        .section(changeable(options::object::peer_device))
        .asks(command::peer_device_options),
    by_resource("primary", {}),
    by_resource("secondary", {}),
    by_resource("role", {}),
    by_resource("outdate", a_minor), // as drbdadm 9.22 calls it
    by_resource("disconnect", a_peer),
    by_resource("cstate", a_peer),
    by_resource("verify", a_peer_device),
    by_resource("invalidate-remote", a_peer_device),
    by_resource("pause-sync", a_peer_device),
    by_resource("resume-sync", a_peer_device),
    by_resource("get-gi", a_peer_device),
    by_resource("show-gi", a_peer_device),
    by_resource("wait-connect", {}, "wait-connect-resource"),
    by_resource("wait-connect", a_peer, "wait-connect-connection"),
    by_resource("wait-connect", a_peer_device, "wait-connect-volume"),
    by_resource("wait-sync", {}, "wait-sync-resource"),
    by_resource("wait-sync", a_peer, "wait-sync-connection"),
    by_resource("wait-sync", a_peer_device, "wait-sync-volume"),
});

} // namespace

std::span<const command_row> commands() {
    return all_commands;
}

const command_row* find_command(std::string_view name) {
    const auto found = std::find_if(all_commands.begin(), all_commands.end(),
                                    [&](const command_row& row) { return row.name == name; });
    return found == all_commands.end() ? nullptr : &*found;
}

std::span<const command_row> commands_of_9() {
    return table_of_9;
}

const command_row* find_command_of_9(std::string_view name) {
    const auto found = std::ranges::find(table_of_9, name, &command_row::name);
    return found == table_of_9.end() ? nullptr : &*found;
}

const own_option* find_option(const command_row& row, std::string_view name) {
    for (const own_option& option : row.options) {
        if (option.name == name || (!option.alias.empty() && option.alias == name)) {
            return &option;
        }
    }
    return nullptr;
}

std::vector<options::option_row> settings_of(const command_row& row) {
    if (!row.section) {
        return {};
    }
    const section_use& use = *row.section;
    const auto all = use.object ? options::rows(*use.object) : options::rows(use.section);
    std::vector<options::option_row> taken(all.begin(), all.end());
    std::erase_if(taken,
                  [&use](const auto& each) { return use.only_at_run_time && !each.at_run_time; });
    return taken;
}

std::vector<options::option_row> accepted_settings(const command_row& row) {
    std::vector<options::option_row> all = settings_of(row);
    if (row.section && !row.section->object && row.section->section == options::section::net) {
        all.insert(all.end(), options::tls_rows().begin(), options::tls_rows().end());
        all.insert(all.end(), options::distant_rows().begin(), options::distant_rows().end());
    }
    if (row.section && !row.section->object && row.section->section == options::section::resource) {
        all.insert(all.end(), options::auto_promote_rows().begin(),
                   options::auto_promote_rows().end());
    }
    return all;
}

std::string first_argument(const command_row& row) {
    std::string choices;
    const auto add = [&](context which, std::string_view word) {
        if ((row.contexts & which) != 0) {
            choices += choices.empty() ? "" : "|";
            choices += word;
        }
    };
    add(on_resource, "resource");
    add(on_minor, "minor");
    add(on_all, "all");
    return choices.empty() ? choices : "{" + choices + "}";
}

} // namespace lockstep::drbdsetup
