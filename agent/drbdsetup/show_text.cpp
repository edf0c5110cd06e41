#include "agent/drbdsetup/show_text.hpp"

#include <fmt/format.h>

#include "agent/drbdsetup/address.hpp"
#include "agent/drbdsetup/settings_of_9.hpp"
#include "kernel/options/table.hpp"

namespace lockstep::drbdsetup {

namespace {

class shown {
public:
    shown(bool with_defaults, bool for_adjust)
        : with_defaults_(with_defaults), for_adjust_(for_adjust) {}

    void line(std::string_view text) {
        text_.append(depth_ * 4, ' ');
        text_ += text;
        text_ += '\n';
    }
    void open(std::string_view head) {
        line(fmt::format("{} {{", head));
        ++depth_;
    }
    void open_resource(std::string_view name, const control::snapshot& from) {
        open(fmt::format("resource {}", name));
        if (for_adjust_ && from.tracks_written_options) {
            line(fmt::format("{};", options::shows_written_statement));
        }
    }
    void close() {
        --depth_;
        line("}");
    }
    void separate() { text_ += '\n'; }

    // The section is printed even if it has nothing to show, as the original does.
    void section(std::string_view head, const std::vector<options::setting>& entries) {
        open(head);
        for (const options::setting& entry : entries) {
            if (with_defaults_ || !entry.is_default) {
                line(options::show_line(entry));
            }
        }
        close();
    }

    // DRBD 9 leaves out an empty one.
    void section_if_any(std::string_view head, const shown_settings& entries) {
        if (!entries.empty()) {
            section(head, entries);
        }
    }

    bool with_defaults() const { return with_defaults_; }
    const std::string& text() const { return text_; }

private:
    bool with_defaults_;
    bool for_adjust_;
    std::string text_;
    std::size_t depth_ = 0;
};

std::string meta_disk(const control::volume_snapshot& from) {
    if (from.meta_index == "internal") {
        return "internal";
    }
    const std::string device = options::quoted(from.meta_device);
    return from.meta_index == "flexible" ? device
                                         : fmt::format("{} [ {} ]", device, from.meta_index);
}

void open_volume(shown& out, const control::volume_snapshot& from) {
    out.open(fmt::format("volume {}", from.volume));
    out.line(fmt::format("device\t\t\tminor {};", from.minor));
    if (!from.backing_device.empty()) {
        out.line(fmt::format("disk\t\t\t{};", options::quoted(from.backing_device)));
        out.line(fmt::format("meta-disk\t\t\t{};", meta_disk(from)));
    }
}

void show_volume(shown& out, const control::volume_snapshot& from) {
    open_volume(out, from);
    if (!from.backing_device.empty()) {
        out.section("disk", options::settings(from.disk));
    }
    out.close();
}

void show_resource(shown& out, const control::snapshot& from,
                   std::optional<std::uint32_t> only_minor) {
    const control::connection_snapshot& only = from.first_connection();
    out.open_resource(from.resource, from);
    out.section("options", options::settings(from.options));
    if (only.has_net) {
        out.section("net", options::settings(only.net));
        out.open("_remote_host");
        out.line(fmt::format("address\t\t\t{};", shown_address(only.peer_address)));
        out.close();
    }
    out.open("_this_host");
    if (only.has_net) {
        out.line(fmt::format("address\t\t\t{};", shown_address(only.local_address)));
    }
    for (const control::volume_snapshot& volume : from.volumes) {
        if (!only_minor || volume.minor == *only_minor) {
            show_volume(out, volume);
        }
    }
    out.close();
    out.close();
}

void show_connection(shown& out, const control::connection_snapshot& from) {
    const control::numbered_peer& peer = *from.peer;
    out.open("connection");
    out.line(fmt::format("_peer_node_id {};", peer.node_id));
    for (const control::network_path& path : peer.paths) {
        out.open("path");
        out.line(fmt::format("_this_host {};", shown_address(path.local_address)));
        out.line(fmt::format("_remote_host {};", shown_address(path.peer_address)));
        out.close();
    }
    if (!from.has_net) {
        out.line("_is_standalone;");
    }
    out.section_if_any(
        "net", settings_of_9(options::object::connection, peer.settings, out.with_defaults()));
    for (const control::peer_device_snapshot& volume : from.peer_devices) {
        if (const auto entries = settings_of_9(peer, volume.volume, out.with_defaults());
            !entries.empty()) {
            out.open(fmt::format("volume {}", volume.volume));
            out.section("disk", entries);
            out.close();
        }
    }
    out.close();
}

void show_numbered(shown& out, const control::snapshot& from, const control::numbered_node& node) {
    out.open_resource(options::quoted(from.resource), from);
    out.section_if_any(
        "options", settings_of_9(options::object::resource, node.settings, out.with_defaults()));
    out.open("_this_host");
    out.line(fmt::format("node-id\t\t\t{};", node.node_id));
    for (const control::volume_snapshot& volume : from.volumes) {
        open_volume(out, volume);
        shown_settings of_disk;
        if (volume.client) {
            out.line("disk\t\t\tnone;");
        } else if (!volume.backing_device.empty()) {
            of_disk = settings_of_9(volume.disk, out.with_defaults());
        }
        if (volume.discard_granularity_bytes) {
            of_disk.push_back({&options::discard_granularity_row(),
                               std::to_string(*volume.discard_granularity_bytes), false});
        }
        out.section_if_any("disk", of_disk);
        out.close();
    }
    out.close();
    for (const control::connection_snapshot& each : from.connections) {
        if (each.peer) {
            show_connection(out, each);
        }
    }
    out.close();
    out.separate();
}

} // namespace

std::string show_text(const std::vector<control::snapshot>& resources, bool with_defaults,
                      std::optional<std::uint32_t> only_minor, bool for_adjust) {
    shown out(with_defaults, for_adjust);
    for (const control::snapshot& each : resources) {
        if (out.text().ends_with("}\n")) {
            out.separate();
        }
        if (each.numbered) {
            show_numbered(out, each, *each.numbered);
        } else {
            show_resource(out, each, only_minor);
        }
    }
    return out.text();
}

} // namespace lockstep::drbdsetup
