// The options that `show` prints of a resource whose nodes have numbers: by DRBD 9's objects.
#pragma once

#include <vector>

#include "kernel/control/protocol/snapshot.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::drbdsetup {

using shown_settings = std::vector<options::setting>;

shown_settings settings_of_9(options::object of, const std::vector<control::option_setting>& given,
                             bool with_defaults);
shown_settings settings_of_9(const options::disk_options& of_disk, bool with_defaults);
shown_settings settings_of_9(const control::numbered_peer& peer, std::uint32_t volume,
                             bool with_defaults);

} // namespace lockstep::drbdsetup
