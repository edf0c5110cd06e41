// The XML that crm_mon prints: where resources run, and what keeps them away.
#pragma once

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::forecast {

struct scheduler_report {
    struct instance {
        std::string id;   // of the primitive, without the number of a clone's instance
        std::string node; // empty: it is not active
        bool is_promoted = false;
        bool is_working = false; // it has started, and has not failed
        bool is_managed = true;
        bool is_disabled = false;
        bool is_fencing_device = false;
    };
    struct restriction {
        std::string resource; // empty: it holds for all on that node
        std::string node;
        std::string text;
    };

    std::vector<instance> instances;
    std::set<std::string> online;
    std::vector<restriction> restrictions;
    bool is_in_maintenance = false;
    bool is_blocked = false; // the simulated transition cannot complete; nothing else is known
};

constexpr std::size_t report_bytes_max = std::size_t{64} << 20U;

result<scheduler_report> parse_report(std::string_view text, const std::string& program);

} // namespace lockstep::forecast
