#include "daemon/services/guests/domain.hpp"

#include <algorithm>
#include <cstdlib>
#include <iterator>
#include <map>
#include <memory>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"

namespace lockstep::guests {

namespace {

using nodes = std::vector<const xmlNode*>;

const xmlChar* chars(const char* text) {
    return reinterpret_cast<const xmlChar*>(text);
}

// All documents here are our own copies.
xmlNode* editable(const xmlNode* element) {
    return const_cast<xmlNode*>(element);
}

nodes below(const xmlNode* of, std::initializer_list<std::string_view> path) {
    nodes found = {of};
    for (const std::string_view name : path) {
        nodes next;
        for (const xmlNode* each : found) {
            std::ranges::copy(xml::elements(each, name), std::back_inserter(next));
        }
        found = std::move(next);
    }
    return found;
}

// Of the first child with that name. Empty if there is none.
std::string value_at(const xmlNode* of, std::string_view child, const char* attribute) {
    const nodes found = xml::elements(of, child);
    return found.empty() ? "" : xml::attribute(found.front(), attribute).value_or("");
}

bool has(const xmlNode* of, std::string_view child) {
    return !xml::elements(of, child).empty();
}

std::string text_in(const xmlNode* element) {
    const std::unique_ptr<xmlChar, xmlFreeFunc> text(xmlNodeGetContent(element), xmlFree);
    return text ? reinterpret_cast<const char*>(text.get()) : "";
}

void erase(const xmlNode* element) {
    xmlUnlinkNode(editable(element));
    xmlFreeNode(editable(element));
}

xmlNode* add_child(xmlNode* to, const char* name, const char* attribute, const std::string& value) {
    xmlNode* const made = xmlNewChild(to, nullptr, chars(name), nullptr);
    xmlSetProp(made, chars(attribute), chars(value.c_str()));
    return made;
}

result<xml::document> parse(std::string_view text, const std::string& file) {
    if (text.size() > domain_bytes_max) {
        return fail("the definition of a guest has at most 4 MiB", file);
    }
    return xml::parse(text, file).and_then([&file](xml::document made) -> result<xml::document> {
        if (xml::name_of(xmlDocGetRootElement(made.get())) != "domain" ||
            !has(xmlDocGetRootElement(made.get()), "devices")) {
            return fail("this is no definition of a guest with devices", file);
        }
        return made;
    });
}

const xmlNode* devices_of(const xml::document& of) {
    return xml::elements(xmlDocGetRootElement(of.get()), "devices").front();
}

std::string text_of(const xml::document& of) {
    xmlChar* bytes = nullptr;
    int size = 0;
    xmlDocDumpMemoryEnc(of.get(), &bytes, &size, "UTF-8");
    const std::unique_ptr<xmlChar, xmlFreeFunc> held(bytes, xmlFree);
    return {reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(size)};
}

disk disk_in(const xmlNode* element) {
    disk made{value_at(element, "target", "dev")};
    made.pool = value_at(element, "source", "pool");
    made.volume = value_at(element, "source", "volume");
    made.is_read_only = has(element, "readonly") || xml::attribute(element, "device") == "cdrom";
    made.loses_flushes = value_at(element, "driver", "cache") == "unsafe";
    for (const xmlNode* each = element; has(each, "source");) {
        made.chain.push_back({value_at(each, "source", "file") + value_at(each, "source", "dev") +
                                  value_at(each, "source", "dir"),
                              value_at(each, each == element ? "driver" : "format", "type")});
        const nodes next = xml::elements(each, "backingStore");
        made.is_chain_complete = !next.empty();
        if (next.empty()) {
            break;
        }
        each = next.front();
    }
    return made;
}

void read_other_devices(const xmlNode* root, domain& into) {
    const auto need = [&into](const char* kind, const std::string& name) {
        if (!name.empty()) {
            into.needs.insert(fmt::format("{} {}", kind, name));
        }
    };
    for (const xmlNode* each : below(root, {"devices", "filesystem"})) {
        const std::string path = value_at(each, "source", "dir") + value_at(each, "source", "file");
        has(each, "readonly") || path.empty() ? need("file", path) : into.written.push_back(path);
        need("file", value_at(each, "binary", "path"));
    }
    for (const xmlNode* each : below(root, {"devices", "interface"})) {
        const std::string network = value_at(each, "source", "network");
        need("network", network);
        need("bridge", network.empty()
                           ? value_at(each, "source", "bridge") + value_at(each, "source", "dev")
                           : "");
    }
    for (const xmlNode* each : below(root, {"devices", "hostdev", "source", "address"})) {
        const auto part = [each](const char* name) {
            return std::strtoul(xml::attribute(each, name).value_or("").c_str(), nullptr, 0);
        };
        need("file", xml::attribute(each, "slot")
                         ? fmt::format("/sys/bus/pci/devices/{:04x}:{:02x}:{:02x}.{:x}",
                                       part("domain"), part("bus"), part("slot"), part("function"))
                         : "");
    }
    for (const auto& all : {below(root, {"devices", "emulator"}), below(root, {"os", "loader"}),
                            below(root, {"os", "kernel"}), below(root, {"os", "initrd"})}) {
        for (const xmlNode* each : all) {
            need("file", text_in(each));
        }
    }
    need("file", xml::attribute(root, "type") == "kvm" ? "/dev/kvm" : "");
    if (has(root, "uuid") && has(root, "name")) {
        need("guest",
             text_in(below(root, {"uuid"}).front()) + " " + text_in(below(root, {"name"}).front()));
    }
    for (const xmlNode* each : below(root, {"os", "nvram"})) {
        into.written.push_back(has(each, "source") ? value_at(each, "source", "file")
                                                   : text_in(each));
    }
    for (const xmlNode* each : below(root, {"devices", "tpm"})) {
        if (value_at(each, "backend", "type") == "emulator" && has(root, "uuid")) {
            into.written.push_back("/var/lib/libvirt/swtpm/" +
                                   text_in(below(root, {"uuid"}).front()));
        }
    }
    std::erase_if(into.written, [](const std::string& each) { return !each.starts_with('/'); });
}

void set_chain(xmlNode* element, const std::vector<image>& chain) {
    xmlNode* level = element;
    for (const image& each : chain) {
        if (&each != chain.data()) {
            const nodes next = xml::elements(level, "backingStore");
            level = next.empty() ? xmlNewChild(level, nullptr, chars("backingStore"), nullptr)
                                 : editable(next.front());
            if (!has(level, "format")) {
                add_child(level, "format", "type", each.format);
            }
        }
        if (!each.path.starts_with('/') || each.path.starts_with("/dev/")) {
            continue;
        }
        xmlNode* const source = has(level, "source")
                                    ? editable(xml::elements(level, "source").front())
                                    : add_child(level, "source", "file", each.path);
        xmlSetProp(level, chars("type"), chars("file"));
        xmlSetProp(source, chars("file"), chars(each.path.c_str()));
        xmlUnsetProp(source, chars("pool"));
        xmlUnsetProp(source, chars("volume"));
    }
}

// Disks and shared directories, by the name that they have in the guest.
std::map<std::string, const xmlNode*> storage_of(const xml::document& of) {
    std::map<std::string, const xmlNode*> all;
    for (const xmlNode* each : xml::elements(devices_of(of), "disk")) {
        all["disk " + value_at(each, "target", "dev")] = each;
    }
    for (const xmlNode* each : xml::elements(devices_of(of), "filesystem")) {
        all["filesystem " + value_at(each, "target", "dir")] = each;
    }
    return all;
}

// libvirt adds these while the guest runs.
void remove_run_time_parts(xmlNode* element) {
    xmlUnsetProp(element, chars("index"));
    for (const xmlNode* each : xml::elements(element, "")) {
        const std::string_view name = xml::name_of(each);
        if (name == "mirror" || name == "privateData" ||
            (name == "alias" && !xml::attribute(each, "name").value_or("").starts_with("ua-"))) {
            erase(each);
        } else if (name == "source" || name == "backingStore") {
            remove_run_time_parts(editable(each));
        }
    }
}

} // namespace

result<domain> parse_domain(std::string_view text, const std::string& file) {
    return parse(text, file).map([](const xml::document& document) {
        domain made;
        for (const xmlNode* each : xml::elements(devices_of(document), "disk")) {
            made.disks.push_back(disk_in(each));
        }
        read_other_devices(xmlDocGetRootElement(document.get()), made);
        return made;
    });
}

result<std::string> with_chains(std::string_view text, const std::string& file,
                                const std::function<std::vector<image>(const disk&)>& chain_for) {
    return parse(text, file).map([&](const xml::document& document) {
        bool has_changed = false;
        for (const xmlNode* each : xml::elements(devices_of(document), "disk")) {
            const disk its = disk_in(each);
            if (const std::vector<image> chain = chain_for(its);
                !chain.empty() && chain != its.chain) {
                set_chain(editable(each), chain);
                has_changed = true;
            }
        }
        return has_changed ? text_of(document) : std::string(text);
    });
}

result<std::string> with_changes(std::string_view definition, const std::string& file,
                                 std::string_view before, std::string_view now) {
    const auto kept = parse(definition, file);
    const auto earlier = parse(before, "virsh dumpxml");
    const auto later = parse(now, "virsh dumpxml");
    for (const auto* const each : {&kept, &earlier, &later}) {
        if (!*each) {
            return tl::unexpected(each->error());
        }
    }
    const auto defined = storage_of(*kept);
    auto gone = storage_of(*earlier);
    bool has_changed = false;
    for (const auto& [name, element] : storage_of(*later)) {
        if (const auto old = gone.extract(name);
            old && disk_in(old.mapped()).chain == disk_in(element).chain) {
            continue;
        }
        xmlNode* const copy = xmlDocCopyNode(editable(element), kept->get(), 1);
        remove_run_time_parts(copy);
        if (const auto found = defined.find(name); found != defined.end()) {
            xmlFreeNode(xmlReplaceNode(editable(found->second), copy));
        } else {
            xmlAddChild(editable(devices_of(*kept)), copy);
        }
        has_changed = true;
    }
    for (const auto& each : gone) {
        if (const auto found = defined.find(each.first); found != defined.end()) {
            erase(found->second);
            has_changed = true;
        }
    }
    return has_changed ? text_of(*kept) : std::string(definition);
}

} // namespace lockstep::guests
