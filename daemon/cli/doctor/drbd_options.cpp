#include "daemon/cli/doctor/drbd_options.hpp"

#include <algorithm>
#include <charconv>
#include <sstream>

#include "kernel/options/table.hpp"

namespace lockstep::doctor {

namespace {

// What is no value of an option was refused when the file was read.
template <class Options>
Options typed(const config::option_list& list) {
    Options made;
    for (const config::option& each : list) {
        static_cast<void>(options::set(made, each.name, each.value.value_or("yes")));
    }
    return made;
}

// "--timeout 60", "--timeout=60", "-t 60", "-t60"
void take_seconds(const std::vector<std::string>& words, std::size_t at, std::string_view name,
                  std::string_view letter, std::chrono::seconds& into) {
    const std::string& word = words[at];
    std::string text;
    if (word == name || word == letter) {
        text = at + 1 < words.size() ? words[at + 1] : "";
    } else if (word.starts_with(std::string(name) + "=")) {
        text = word.substr(name.size() + 1);
    } else if (word.starts_with(letter) && !word.starts_with("--")) {
        text = word.substr(letter.size());
    }
    unsigned seconds = 0;
    const auto [end, code] = std::from_chars(text.data(), text.data() + text.size(), seconds);
    if (code == std::errc() && end == text.data() + text.size()) {
        into = std::chrono::seconds(seconds);
    }
}

} // namespace

options::net_options net_options_of(const config::resource& resource) {
    return typed<options::net_options>(resource.net_options);
}

options::protocol weakest_protocol_of(const config::resource& resource) {
    auto weakest = net_options_of(resource).protocol;
    for (const config::connection& each : resource.connections) {
        weakest = std::min(weakest, typed<options::net_options>(each.net_options).protocol);
    }
    return weakest;
}

options::fencing fencing_of(const config::resource& resource) {
    auto weakest = typed<options::disk_options>(resource.disk_options).fencing;
    if (resource.me != nullptr && !resource.me->volumes.empty()) {
        weakest = options::fencing::resource_and_stonith;
        for (const config::volume& each : resource.me->volumes) {
            weakest = std::min(weakest, typed<options::disk_options>(each.disk_options).fencing);
        }
    }
    return weakest;
}

std::string handler_of(const config::resource& resource, std::string_view name) {
    const config::option* const found = config::find_option(resource.handlers, name);
    return found != nullptr ? found->value.value_or("") : "";
}

patience patience_of(const std::string& command) {
    std::istringstream text(command);
    std::vector<std::string> words;
    for (std::string each; text >> each;) {
        words.push_back(each);
    }
    patience limits;
    for (std::size_t at = 0; at < words.size(); ++at) {
        take_seconds(words, at, "--timeout", "-t", limits.for_peer);
        take_seconds(words, at, "--dc-timeout", "-d", limits.for_cluster);
    }
    return limits;
}

std::vector<const config::host_section*> named_hosts(const config::resource& resource) {
    std::vector<const config::host_section*> all;
    for (const auto& each : resource.hosts) {
        if (!each->by_address && each->stacked_on.empty()) {
            all.push_back(each.get());
        }
    }
    return all;
}

} // namespace lockstep::doctor
