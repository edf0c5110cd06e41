// The JSON form of a forecast: in the helper's output, between daemons, and in the status.
#pragma once

#include <nlohmann/json.hpp>

#include "agent/status/pacemaker_forecast.hpp"

namespace lockstep::status {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(pacemaker_forecast, unknown, primitive, clone,
                                                is_managed, active_on, fenceable, has_service,
                                                runs_on, down, is_disabled, successor, obstacle,
                                                unfenceable, fencing_digest, tool)

} // namespace lockstep::status
