#include "agent/config/tree.hpp"

#include <algorithm>
#include <iterator>

#include <fmt/format.h>

namespace lockstep::config {

const option* find_option(const option_list& list, std::string_view name) {
    const auto found =
        std::find_if(list.begin(), list.end(), [&](const option& row) { return row.name == name; });
    return found == list.end() ? nullptr : &*found;
}

const option* find_last_option(const option_list& list, std::string_view name) {
    const auto found = std::find_if(list.rbegin(), list.rend(),
                                    [&](const option& row) { return row.name == name; });
    return found == list.rend() ? nullptr : &*found;
}

bool has_auto_promote(const option_list& resource_options) {
    const option* const found = find_last_option(resource_options, "auto-promote");
    return found != nullptr && found->value == "yes";
}

bool has_tls(const option_list& net) {
    const option* const found = find_last_option(net, "tls");
    return found != nullptr && found->value == "yes";
}

std::string socket_address::setup_text() const {
    return family == "ipv6" ? fmt::format("{}:[{}]:{}", family, host, port)
                            : fmt::format("{}:{}:{}", family, host, port);
}

bool host_section::has_name(std::string_view name) const {
    return std::find(names.begin(), names.end(), name) != names.end();
}

std::string host_section::names_text(char separator) const {
    if (names.empty()) {
        return "UNKNOWN";
    }
    std::string out;
    for (const std::string& name : names) {
        out += out.empty() ? std::string{} : std::string(1, separator);
        out += name;
    }
    return out;
}

const volume* host_section::find_volume(unsigned number) const {
    const auto found = std::find_if(volumes.begin(), volumes.end(),
                                    [&](const volume& row) { return row.number == number; });
    return found == volumes.end() ? nullptr : &*found;
}

void document::add(std::unique_ptr<resource> read) {
    by_name_.emplace(read->name, read.get());
    resources.push_back(std::move(read));
}

resource* document::find_resource(std::string_view name) const {
    const auto found = by_name_.find(std::string(name));
    return found == by_name_.end() ? nullptr : found->second;
}

const resource* document::find_unusable(std::string_view name) const {
    const auto found = std::find_if(unusable.begin(), unusable.end(),
                                    [&](const auto& row) { return row->name == name; });
    return found == unusable.end() ? nullptr : found->get();
}

void document::set_aside() {
    std::erase_if(by_name_, [](const auto& entry) { return entry.second->unusable; });
    const auto bad = std::stable_partition(resources.begin(), resources.end(),
                                           [](const auto& row) { return !row->unusable; });
    std::move(bad, resources.end(), std::back_inserter(unusable));
    resources.erase(bad, resources.end());
}

} // namespace lockstep::config
