// The sections handlers {} of lockstep.conf:
//
//   handlers {
//       notify mail root;                  # of every handler; the log always has it
//       limit 20;                          # seconds for each program that is run
//       split-brain {
//           notify command "page-me";      # in place of the one above
//           then demote;                   # one after the other, up to one that fails
//           otherwise reboot;              # if one has failed
//       }
//       before-resync-target { require "snapshot /dev/vg/data"; }   # or else there is no resync
//   }
//   resource r0 { handlers { split-brain { then freeze; } } }
//
// What a handler of one resource says goes before what it says for all, and that before what is
// said for every handler; each statement by itself. `notify log;`: nothing but the log.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/document.hpp"
#include "daemon/handlers/handler_table.hpp"

namespace lockstep::handlers {

struct step {
    action what = action::nothing;
    std::string command; // of `run`, for the shell
    friend bool operator==(const step&, const step&) = default;
};

struct addressee {
    enum class way : std::uint8_t { mail, command } by = way::mail;
    std::string to; // an address, or a command for the shell that reads the message
    friend bool operator==(const addressee&, const addressee&) = default;
};

// What one block says; none: it does not.
struct response {
    std::optional<std::vector<addressee>> notify;
    std::optional<std::vector<step>> then;
    std::optional<std::vector<step>> otherwise;
    std::optional<std::vector<std::string>> require; // commands for the shell
    std::optional<std::chrono::seconds> limit;
};

// What lockstepd reports for the whole cluster. The block of such an event takes notify and limit.
constexpr std::array<std::string_view, 4> cluster_events = {"failover", "service-failed", "fencing",
                                                            "verdict"};

struct audience {
    std::vector<addressee> notify; // besides the log
    std::chrono::seconds limit{};  // for each program
    friend bool operator==(const audience&, const audience&) = default;
};

struct rules {
    response every;
    std::map<handler, response> by_handler;
    std::map<std::string, response> by_event;
    struct of_resource {
        response every;
        std::map<handler, response> by_handler;
        std::map<std::string, response> by_event;
    };
    std::map<std::string, of_resource> by_resource;

    response response_to(handler what, const std::string& resource) const;
    // Of one of cluster_events. `resource` may be empty.
    audience audience_of(const std::string& event, const std::string& resource) const;
};

constexpr std::chrono::seconds limit_default{30};
constexpr unsigned limit_max = 3600; // seconds

// Of a whole document: what is not about handlers is not looked at.
result<rules> read_rules(const std::vector<settings::statement>& document);

} // namespace lockstep::handlers
