// Any text as corosync.conf, as Pacemaker's configuration and as cman's: read, or refused with its
// place. What is read can be examined, and what is converted from cman can be read.
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/cli/cman/conversion.hpp"
#include "daemon/cli/doctor/checks.hpp"

using namespace lockstep;

namespace {

// Agents are there by chance, and know some options.
cman::agent_here any_agent(const std::string& name) {
    cman::agent_here its;
    its.is_missing = name.size() % 5 == 0;
    if (name.size() % 3 == 0) {
        its.description.emplace().parameters = {{"ip", {true, false, "ipaddr"}}, {"device", {}}};
    }
    return its;
}

void convert(std::string_view text) {
    const auto made = cman::convert(text, "f", {any_agent, text.size() % 2 == 0});
    if (!made && made.error().where.empty()) {
        std::abort();
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    convert(text);
    auto corosync = doctor::parse_corosync_conf(text, "f");
    if (!corosync && corosync.error().where.empty()) {
        std::abort();
    }
    doctor::setup all;
    all.host = "alpha";
    if (corosync) {
        all.corosync = *std::move(corosync);
    }
    if (auto pacemaker = cib::parse_configuration(text, "f")) {
        all.pacemaker = *std::move(pacemaker);
    }
    doctor::findings found;
    doctor::examine(all, found);
    return 0;
}
