#include "daemon/cli/cman/leftovers.hpp"

#include <algorithm>
#include <array>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"

namespace lockstep::cman {

namespace {

using xml::attribute;
using xml::elements;
using xml::name_of;
using xml::place_of;

// Words with blanks between them; "*" is any.
using words = std::string_view;

struct known_element {
    words names;
    words converted; // attributes that the rest of this room reads
    words pointless; // and those that mean nothing any more
};

constexpr words of_every_part = "name ref";

constexpr std::array known = {
    known_element{"cluster", "name", "config_version alias"},
    known_element{"cman", "two_node expected_votes keyfile",
                  "transport port broadcast cluster_id hash_cluster_id upgrading nodename "
                  "disable_openais quorum_dev_poll"},
    known_element{"multicast", "", "*"},
    known_element{"clusternode", "name nodeid votes", ""},
    known_element{"altname", "name", "port mcast ttl"},
    known_element{"method", "name", ""},
    known_element{"device fencedevice", "*", ""},
    known_element{"fence_daemon", "", "post_join_delay clean_start override_path override_time"},
    known_element{"totem",
                  "token token_retransmits_before_loss_const consensus join send_join merge "
                  "downcheck fail_recv_const seqno_unchanged_const window_size max_messages "
                  "miss_count_const rrp_mode keyfile",
                  "version vsftype nodeid threads"},
    known_element{"interface", "", "ringnumber bindnetaddr mcastaddr broadcast ttl"},
    known_element{"rm", "", "log_level log_facility status_child_max status_poll_interval"},
    known_element{"failoverdomain", "name ordered restricted nofailback", ""},
    known_element{"failoverdomainnode", "name priority", ""},
    known_element{"service",
                  "name domain autostart exclusive recovery max_restarts restart_expire_time "
                  "depend depend_mode",
                  "nfslock nfs_client_cache hardrecovery"},
    known_element{"vm",
                  "name domain autostart exclusive recovery max_restarts restart_expire_time "
                  "depend depend_mode path xmlfile hypervisor_uri migrate",
                  "use_virsh hypervisor hardrecovery tunnelled"},
    known_element{"fs clusterfs", "device mountpoint fstype options fsid",
                  "force_unmount self_fence nfslock quick_status use_findmnt active_monitor"},
    known_element{"netfs", "host export mountpoint fstype options",
                  "force_unmount self_fence use_findmnt"},
    known_element{"lvm", "vg_name lv_name", "self_fence"},
    known_element{"ip", "address prefer_interface", "monitor_link family sleeptime disable_rdisc"},
    known_element{"nfsexport", "", "device path fsid nfslock"},
    known_element{"nfsclient", "target path fsid options", "service_name allow_recover nfslock"},
    known_element{"script", "file", "service_name"},
    known_element{"drbd", "resource", ""},
    known_element{"clusternodes fencedevices fence failoverdomains resources", "", ""}};

// Sections that say more than each of their attributes.
struct lost_section {
    std::string_view name;
    std::string_view instead;
};
constexpr std::array lost_sections = {
    lost_section{"quorumd", "corosync has no quorum disk: a third node that only votes takes its "
                            "place, or corosync-qnetd"},
    lost_section{"events", "Pacemaker runs no scripts at events: alerts tell of them, see "
                           "`crm configure help alert`"},
    lost_section{"unfence", "where the agent has to let a node in again, give its fence device "
                            "meta provides=unfencing"},
    lost_section{"logging", "the log goes to syslog: see logging in corosync.conf(5)"},
    lost_section{"action", "the times of its actions are: op monitor interval=... timeout=..."},
    lost_section{"uidgid", "write it into /etc/corosync/uidgid.d"}};

bool contains(words all, std::string_view name) {
    if (name.empty()) {
        return true;
    }
    while (!all.empty()) {
        const std::size_t end = std::min(all.find(' '), all.size());
        if (all.substr(0, end) == name || all.substr(0, end) == "*") {
            return true;
        }
        all.remove_prefix(std::min(end + 1, all.size()));
    }
    return false;
}

class leftover_reader {
public:
    explicit leftover_reader(const std::string& file) : file_(file) {}

    leftovers read(const xmlNode* root) {
        look_at(root, false);
        return std::move(found_);
    }

private:
    void look_at(const xmlNode* of, bool is_in_service) {
        const std::string_view name = name_of(of);
        const auto* const lost = std::ranges::find(lost_sections, name, &lost_section::name);
        if (lost != lost_sections.end()) {
            found_.lost.push_back(
                fmt::format("{}: <{}> is left out: {}", place_of(of, file_), name, lost->instead));
            return;
        }
        const auto* const element = std::ranges::find_if(
            known, [&](const known_element& each) { return contains(each.names, name); });
        // Of parts for which there is no agent the lines for crmsh tell.
        if (element != known.end()) {
            look_at_attributes(of, *element);
        } else if (!is_in_service) {
            found_.lost.push_back(
                fmt::format("{}: <{}> is left out: corosync and Pacemaker have no equivalent",
                            place_of(of, file_), name));
            return;
        }
        is_in_service |= name == "service" || name == "vm" || name == "resources";
        for (const xmlNode* each : elements(of, "")) {
            look_at(each, is_in_service);
        }
    }

    void look_at_attributes(const xmlNode* of, const known_element& element) {
        for (const xmlAttr* each = of->properties; each != nullptr; each = each->next) {
            const std::string name = reinterpret_cast<const char*>(each->name);
            const std::string value = attribute(of, name.c_str()).value_or("");
            if (contains(element.converted, name) || contains(of_every_part, name)) {
                continue;
            }
            // What is switched off is not missed.
            if (contains(element.pointless, name) || contains("0 off no none", value)) {
                note_pointless(fmt::format("{} {}", name_of(of), name));
            } else {
                found_.lost.push_back(fmt::format("{}: {}=\"{}\" of <{}> is left out",
                                                  place_of(of, file_), name, value, name_of(of)));
            }
        }
    }

    void note_pointless(std::string what) {
        if (std::ranges::find(found_.pointless, what) == found_.pointless.end()) {
            found_.pointless.push_back(std::move(what));
        }
    }

    const std::string& file_;
    leftovers found_;
};

} // namespace

result<leftovers> find_leftovers(std::string_view text, const std::string& file) {
    const auto document = xml::parse(text, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    return leftover_reader(file).read(xmlDocGetRootElement(document->get()));
}

} // namespace lockstep::cman
