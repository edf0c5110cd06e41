// /etc/lockstep.conf: how the daemons treat each resource. What `common` says holds for every
// resource that does not say otherwise:
//
//   common { promotion self; score-delay 5; }
//   resource r0 {
//       prefer alpha beta;
//       services { mount /dev/drbd0 /srv/data ext4; }
//   }
#pragma once

#include <chrono>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/config/service_settings.hpp"
#include "kernel/base/error.hpp"

namespace lockstep::daemon {

enum class promotion : std::uint8_t {
    manual,    // by drbdadm and lockstep only
    self,      // the daemons place it
    pacemaker, // Pacemaker does
};

// As lockstep.conf spells it.
std::string_view name_of(promotion by);

// Those of the sections `common` and `resource`.
std::span<const std::string_view> policy_keywords();

// rehearse weekly { check "COMMAND"; check-limit 600; memory 4096; processors 2; }
struct rehearsal_policy {
    std::chrono::seconds interval{}; // 0: only by command
    std::string check{};
    std::chrono::seconds check_limit{300};
    std::uint32_t memory_mib = 0; // 0: half of what is available
    std::uint32_t processors = 0; // 0: half of them
};

struct resource_policy {
    promotion by = promotion::manual;
    std::vector<std::string> prefer;  // names of nodes, the best place first
    bool move_back = false;           // to a better place, as soon as it is one again
    bool fail_without_quorum = false; // whoever waits for a frozen Primary gets errors
    std::vector<services::service_step> services;
    bool is_spread = false;
    std::vector<std::string> exclude{}; // names of nodes
    // Names of resources. `with` also orders the start, as `after` does.
    std::vector<std::string> with{};
    std::vector<std::string> apart{};
    std::vector<std::string> after{};
    services::service_declarations declared{};
    rehearsal_policy rehearsal{};

    std::uint32_t rank_of(const std::string& node) const;
    bool excludes(const std::string& node) const;
};

class policies {
public:
    const resource_policy& of(const std::string& resource) const;
    // The resources that have a section.
    const std::map<std::string, resource_policy>& named() const { return resources_; }
    // How long a promotion score may take to settle, before Pacemaker hears of it.
    std::chrono::seconds score_delay() const { return score_delay_; }
    const std::string& watchdog() const { return watchdog_; } // the device; empty: none

    // Sections that are not about resources are others' to read.
    static result<policies> read(const std::vector<settings::statement>& document);

private:
    resource_policy common_;
    std::chrono::seconds score_delay_{5};
    std::string watchdog_;
    std::map<std::string, resource_policy> resources_;
};

} // namespace lockstep::daemon
