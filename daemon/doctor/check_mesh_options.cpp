#include <algorithm>

#include <fmt/format.h>

#include "daemon/doctor/checks.hpp"
#include "daemon/doctor/drbd_options.hpp"

namespace lockstep::doctor {

static bool passes_errors_on(const config::option_list& disk) {
    const auto* const policy = config::find_last_option(disk, "on-io-error");
    return policy != nullptr && policy->value == "pass_on";
}

void check_mesh_options(const setup& all, findings& into) {
    for (const auto& each : all.drbd.resources) {
        if (!each->is_mesh() || each->me == nullptr) {
            continue;
        }
        const options::net_options net = net_options_of(*each);
        for (const auto& [is_set, option] :
             {std::pair{std::ranges::any_of(each->me->volumes, passes_errors_on,
                                            &config::volume::disk_options),
                        "on-io-error pass_on"},
              {net.on_congestion != options::on_congestion::block, "on-congestion"},
              {net.allow_two_primaries, "allow-two-primaries"},
              {net.rr_conflict != options::rr_conflict::disconnect, "rr-conflict"}}) {
            if (is_set) {
                into.error(each->start.text(),
                           fmt::format("resource {}: the engine refuses {} with more than two "
                                       "hosts or with quorum",
                                       each->name, option),
                           "remove that option");
            }
        }
    }
}

} // namespace lockstep::doctor
