#include "daemon/arbiter/trouble.hpp"

#include <array>

#include <fmt/format.h>

namespace lockstep::arbiter {

namespace {

struct trouble_wording {
    std::string_view word;
    std::string_view pattern; // {0} is the subject, and {1} the detail
};

constexpr std::array<trouble_wording, static_cast<std::size_t>(last_trouble) + 1> wordings = {{
    {"", ""},
    {"other", "{1}"},
    {"start-failed", "{0} could not be started: {1}"},
    {"monitor-failed", "{0} has failed: {1}"},
    {"stop-failed", "{0} could not be stopped: {1}"},
    {"start-in-doubt", "{0} could not be started, and has not run there since"},
    {"monitor-in-doubt", "{0} has failed, and has not run there since"},
    {"promotion-failed", "the engine was not promoted: {1}"},
    {"demotion-failed", "the engine was not demoted: {1}"},
    {"excluded", "lockstep.conf excludes this node"},
    {"behind", "this node has not loaded the applied configuration yet"},
    {"distant-copy", "it is a distant copy, which only lockstep takeover promotes"},
    {"incomplete-data", "it has only the data of the distant copy, which may lack the last writes; "
                        "bring the old Primary back, or accept the loss by drbdadm primary"},
    {"blocks-differ", "some blocks differ from a peer's; run lockstep scrub on the Primary"},
    {"awaits-resource", "it waits for resource {0}"},
}};

} // namespace

std::string_view trouble::word() const {
    return wordings.at(static_cast<std::size_t>(what)).word;
}

std::string trouble::text_of_cause() const {
    return fmt::format(fmt::runtime(wordings.at(static_cast<std::size_t>(what)).pattern), subject,
                       detail);
}

std::string trouble::text() const {
    return forced == force::none ? text_of_cause()
                                 : fmt::format("{}: {}", text_of(forced), text_of_cause());
}

std::string_view text_of(trouble::force how) {
    return how == trouble::force::none         ? ""
           : how == trouble::force::after_sync ? "demoted by force after a sync"
                                               : "demoted by force without a complete sync";
}

} // namespace lockstep::arbiter
