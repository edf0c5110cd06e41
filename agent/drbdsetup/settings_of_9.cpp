#include "agent/drbdsetup/settings_of_9.hpp"

#include <algorithm>

namespace lockstep::drbdsetup {

// drbd-utils know tls only from 9.26 on.
static bool is_known_to_drbd_utils(const options::option_row& row) {
    return row.name != "tls" &&
           std::ranges::count(options::distant_rows(), row.name, &options::option_row::name) == 0;
}

shown_settings settings_of_9(options::object of, const std::vector<control::option_setting>& given,
                             bool with_defaults) {
    shown_settings all;
    for (const options::option_row& row : options::rows(of)) {
        const auto found = std::ranges::find(given, row.name, &control::option_setting::name);
        // drbdadm has other defaults for these, and would set them again at each adjust.
        const bool is_always_told = row.name == "auto-promote" || row.name == "transport";
        if (found != given.end() &&
            (found->value != row.default_text || is_always_told || row.written != nullptr)) {
            all.push_back({&row, found->value, false});
        } else if (with_defaults && is_known_to_drbd_utils(row)) {
            all.push_back({&row, std::string(row.default_text), true});
        }
    }
    return all;
}

shown_settings settings_of_9(const options::disk_options& of_disk, bool with_defaults) {
    shown_settings all = with_defaults ? options::settings(of_disk) : options::changed(of_disk);
    std::erase_if(all, [](const options::setting& each) {
        return options::find(options::object::disk, each.row->name) == nullptr;
    });
    return all;
}

shown_settings settings_of_9(const control::numbered_peer& peer, std::uint32_t volume,
                             bool with_defaults) {
    const auto given = peer.volume_settings.find(volume);
    return settings_of_9(options::object::peer_device,
                         given == peer.volume_settings.end()
                             ? std::vector<control::option_setting>{}
                             : given->second,
                         with_defaults);
}

} // namespace lockstep::drbdsetup
