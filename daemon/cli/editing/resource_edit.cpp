#include "daemon/cli/editing/resource_edit.hpp"

#include <algorithm>
#include <functional>

#include <fmt/format.h>

#include "daemon/cli/editing/outline.hpp"

namespace lockstep::editing {

namespace {

// Each edit moves the text behind it, so the next one reads the outline again.
class section_editor {
public:
    using edit = std::function<std::string(const std::string& text, const statement& section)>;

    section_editor(std::string text, const std::string& resource)
        : text_(std::move(text)), resource_(resource) {}

    void apply(const edit& how) {
        text_ = text_.and_then([&](const std::string& text) {
            return parse_outline(text).map([&](const std::vector<statement>& all) {
                const statement* const section = find(all, {"resource", resource_});
                return section != nullptr && section->body != 0 ? how(text, *section) : text;
            });
        });
    }

    // `how` changes at most one place.
    void repeat(const edit& how) {
        for (std::string before; text_ && before != *text_;) {
            before = *text_;
            apply(how);
        }
    }

    // Of any block of that name. A block that is then empty goes too.
    void remove_option(const std::string& block, const std::vector<std::string>& words) {
        repeat([&](const std::string& text, const statement& section) {
            for (const statement& each : section.block) {
                if (const statement* const found =
                        each.words[0] == block ? find(each.block, words) : nullptr) {
                    return without(text, each.block.size() == 1 ? each : *found);
                }
            }
            return text;
        });
    }

    void add_option(const std::string& block, const std::string& option) {
        apply([&](const std::string& text, const statement& section) {
            const statement* const found = find(section.block, {block});
            return found != nullptr && found->body != 0
                       ? with_appended(text, *found, option)
                       : with_appended(text, section, fmt::format("{} {{ {} }}", block, option));
        });
    }

    result<std::string> take() { return std::move(text_); }

private:
    result<std::string> text_;
    const std::string& resource_;
};

std::string device_text(const config::volume& it) {
    return fmt::format("device {}minor {};",
                       it.device && *it.device != fmt::format("/dev/drbd{}", it.minor.value_or(0))
                           ? *it.device + " "
                           : "",
                       it.minor.value_or(0));
}

std::string disk_text(const config::volume& it) {
    return it.diskless() ? "disk none;" : fmt::format(R"(disk "{}";)", it.disk.value_or(""));
}

// Empty if it has no disk.
std::string meta_disk_text(const config::volume& it) {
    const std::string index = it.meta_index.value_or("");
    return it.diskless()            ? ""
           : it.internal_metadata() ? "meta-disk internal;"
           : index.empty() || index == "flexible"
               ? fmt::format(R"(meta-disk "{}";)", it.meta_disk.value_or(""))
               : fmt::format(R"(meta-disk "{}"[{}];)", it.meta_disk.value_or(""), index);
}

std::string volume_text(const config::volume& it) {
    const std::string text = fmt::format("{} {}{}{}", device_text(it), disk_text(it),
                                         it.diskless() ? "" : " ", meta_disk_text(it));
    return it.implicit ? text : fmt::format("volume {} {{ {} }}", it.number, text);
}

std::string section_text(const mesh_host& host) {
    std::string text = fmt::format(
        R"(on "{}" {{ node-id {}; address {}:{};)", host.name, host.node_id,
        host.address.family == "ipv6" ? "ipv6 [" + host.address.host + "]" : host.address.host,
        host.address.port);
    for (const config::volume& each : host.volumes) {
        text += " " + volume_text(each);
    }
    return text + " }";
}

std::string with_host(const std::string& text, const statement& section, const mesh_host& host) {
    const statement* const old = find(section.block, {"on", host.name});
    if (old == nullptr || old->body == 0) {
        return with_appended(text, section, section_text(host));
    }
    return find(old->block, {"node-id"}) != nullptr
               ? text
               : with_appended(text, *old, fmt::format("node-id {};", host.node_id));
}

// A block `disk { ... }` holds options, and is no such statement. An empty `line` removes it.
std::string with_statement(const std::string& text, const statement& scope,
                           const std::string& keyword, const std::string& line) {
    const auto old = std::ranges::find_if(scope.block, [&keyword](const statement& each) {
        return each.body == 0 &&
               (each.words[0] == keyword || each.words[0] == "flexible-" + keyword);
    });
    if (old == scope.block.end()) {
        return line.empty() ? text : with_appended(text, scope, line);
    }
    return line.empty() ? without(text, *old) : with_replaced(text, *old, line);
}

void write_volume(section_editor& editor, const std::string& host, const config::volume& volume) {
    const auto write = [&](const std::string& keyword, const std::string& line) {
        editor.apply([&](const std::string& text, const statement& section) {
            const statement* const on = find(section.block, {"on", host});
            // In an invalid file, words without a semicolon can swallow the new section.
            if (on == nullptr) {
                return text;
            }
            const statement* const scope =
                volume.implicit ? on : find(on->block, {"volume", std::to_string(volume.number)});
            return scope != nullptr ? with_statement(text, *scope, keyword, line)
                                    : with_appended(text, *on, volume_text(volume));
        });
    };
    if (!volume.diskless()) {
        write("device", device_text(volume));
    }
    write("disk", disk_text(volume));
    write("meta-disk", meta_disk_text(volume));
}

} // namespace

result<std::string> with_hosts(std::string text, const std::string& resource,
                               const std::vector<mesh_host>& hosts) {
    section_editor editor(std::move(text), resource);
    editor.repeat([&hosts](const std::string& now, const statement& section) {
        const auto gone = std::ranges::find_if(section.block, [&hosts](const statement& each) {
            return each.words[0] == "on" &&
                   std::ranges::count(hosts, each.words.back(), &mesh_host::name) == 0;
        });
        return gone != section.block.end() ? without(now, *gone) : now;
    });
    editor.remove_option("connection-mesh", {"hosts"});
    std::string names;
    for (const mesh_host& each : hosts) {
        editor.apply([&each](const std::string& now, const statement& section) {
            return with_host(now, section, each);
        });
        for (const config::volume& volume : each.volumes) {
            if (each.is_changed) {
                write_volume(editor, each.name, volume);
            }
        }
        names += fmt::format(R"( "{}")", each.name);
    }
    editor.add_option("connection-mesh", fmt::format("hosts{};", names));
    return editor.take();
}

result<std::string> with_quorum(std::string text, const std::string& resource,
                                bool inherits_fencing) {
    section_editor editor(std::move(text), resource);
    editor.remove_option("disk", {"fencing"});
    editor.remove_option("net", {"fencing"});
    editor.remove_option("handlers", {"fence-peer", "lockstep fence-peer"});
    editor.remove_option("options", {"quorum"});
    editor.add_option("options", "quorum majority;");
    if (inherits_fencing) {
        editor.add_option("disk", "fencing dont-care;");
    }
    return editor.take();
}

result<std::string> without_resource(std::string text, const std::string& resource) {
    section_editor editor(std::move(text), resource);
    editor.repeat([](const std::string& now, const statement& it) { return without(now, it); });
    return editor.take();
}

result<std::string> without_services(std::string text, const std::string& resource) {
    section_editor editor(std::move(text), resource);
    editor.repeat([](const std::string& now, const statement& section) {
        const statement* const services = find(section.block, {"services"});
        return services != nullptr ? without(now, *services) : now;
    });
    return editor.take();
}

} // namespace lockstep::editing
