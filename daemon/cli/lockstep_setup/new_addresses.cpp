#include "daemon/cli/lockstep_setup/new_addresses.hpp"

#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/setup/address_probe.hpp"
#include "daemon/services/steps/address_claims.hpp"

namespace lockstep::daemon {

address_survey survey_addresses(const doctor::setup& all) {
    address_survey made;
    for (const doctor::address_step& each : all.addresses) {
        if (services::is_claimed(each.address)) {
            made.known.insert(each.address);
        } else if (each.local_problem || !doctor::check_address(all, each)) {
            continue; // doctor names a more exact reason
        } else if (auto free = setup::check_nobody_answers(each.address, each.interface); !free) {
            free.error().where = each.where;
            made.answered[each.address] = free.error();
        }
    }
    return made;
}

result<> check_new_address(const doctor::setup& all, const doctor::address_step& step) {
    if (services::is_present(step.address)) {
        return fail("this node has that address already", step.address,
                    "the service needs an address of its own");
    }
    return doctor::check_address(all, step)
        .and_then([&step] {
            return services::check_interface(
                {step.resource, step.address, step.prefix, step.interface});
        })
        .and_then([&step] { return setup::check_nobody_answers(step.address, step.interface); })
        .map_error([&step](error why) {
            why.where = step.where;
            return why;
        });
}

} // namespace lockstep::daemon
