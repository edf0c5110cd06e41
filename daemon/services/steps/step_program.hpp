// What is run for a step, and what its end means.
#pragma once

#include <string>

#include "daemon/base/process/child_process.hpp"
#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/collective_unit.hpp"
#include "daemon/services/steps/program_slot.hpp"
#include "daemon/services/steps/step_sequence.hpp"

namespace lockstep::services {

// The programs of a step `command` have its instance behind this in their environment.
constexpr std::string_view command_instance_entry = "LOCKSTEP_STEP=";

// With the step's limit. `is_probe`: it is looked at without knowing whether it was ever started
// here, which agents answer more kindly. Mounts are looked at and stopped by other means. `unit`:
// what is known of a step that is one.
daemon::program program_for(const service_step& step, verb what, bool is_probe,
                            const collective_unit& unit = {});

step_end end_of(const service_step& step, verb what, const program_slot::program_end& end);

} // namespace lockstep::services
