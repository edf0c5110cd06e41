// The questions and actions of the recipe: `lockstep add` takes a guest over from libvirt.
#pragma once

#include <string>

#include "daemon/services/facts/data_report.hpp"
#include "daemon/services/guests/guest.hpp"

namespace lockstep::guests {

// Refuses a guest that cannot move.
result<> check_movable(const std::string& resource, const std::string& guest);

// For `data-paths`, before and after `add`.
result<facts::data_report> report_data(const guest_settings& of);

// Shuts the guest down, turns its autostart off, and notes what resume() needs.
result<> hand_over(const std::string& guest);
// Writes the definition to the resource, with the paths of the copies there.
result<> adopt(const guest_settings& of);
// After a failed `add`, the guest is as it was before hand_over().
result<> resume(const std::string& guest);
// Drops the notes of hand_over().
result<> finish(const std::string& guest);

} // namespace lockstep::guests
