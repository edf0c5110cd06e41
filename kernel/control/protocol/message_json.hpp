// Parts of messages as JSON. Included by the sources of this room only.
#pragma once

#include "kernel/control/protocol/event.hpp"
#include "kernel/control/protocol/json_fields.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::control {

result<event> event_from_json(const json& object);
json to_json(const snapshot& value);
result<snapshot> snapshot_from_json(const json& object);

json settings_json(const std::vector<option_setting>& settings);
void take_settings(json_fields& fields, std::vector<option_setting>& into); // of "settings"
std::optional<std::uint32_t> take_node_id(json_fields& fields, const char* key);
std::optional<std::uint32_t> take_discard_granularity(json_fields& fields);

} // namespace lockstep::control
