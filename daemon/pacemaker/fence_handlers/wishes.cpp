#include "daemon/pacemaker/fence_handlers/wishes.hpp"

#include <algorithm>
#include <charconv>
#include <sstream>
#include <utility>

#include <fmt/format.h>

namespace lockstep::fence_handlers {

namespace {

constexpr int nobody_there = 3;

std::optional<cib::generation> generation_of(const std::string& text) {
    cib::generation made;
    const char* const last = text.data() + text.size();
    const auto view = std::from_chars(text.data(), last, made.view);
    if (view.ec != std::errc() || view.ptr == last || *view.ptr != '.') {
        return std::nullopt;
    }
    const auto counter = std::from_chars(view.ptr + 1, last, made.counter);
    return counter.ec == std::errc() && counter.ptr == last ? std::optional(made) : std::nullopt;
}

} // namespace

result<std::vector<wish>> parse_wishes(std::string_view text) {
    std::vector<wish> all;
    std::istringstream lines{std::string(text)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line);
        wish made;
        std::string record;
        if (!(words >> made.resource)) {
            return fail("a line without a resource", fmt::format("line {}", all.size() + 1));
        }
        if (words >> record) {
            made.record = generation_of(record);
            if (!made.record) {
                return fail(fmt::format("'{}' is no version", record),
                            fmt::format("line {}", all.size() + 1));
            }
        }
        for (std::string node; words >> node;) {
            made.current.insert(node);
        }
        all.push_back(std::move(made));
    }
    return all;
}

int fulfil(const std::vector<wish>& all, constraint_settings settings,
           const std::function<std::unique_ptr<cluster_ports>(const std::string&)>& ports) {
    if (all.empty()) {
        return 0;
    }
    // Mostly nothing is to be changed: one look is enough for that.
    const auto cluster = ports(all.front().resource)->query();
    if (!cluster) {
        return cluster.error().code == cib::no_pacemaker ? nobody_there : 1;
    }
    if (!cluster->has_joined(settings.host_name)) {
        return nobody_there;
    }
    int worst = 0;
    for (const wish& each : all) {
        settings.resource = each.resource;
        const auto own = ports(each.resource);
        constraint_fencing one(
            settings, [](const char*) { return std::string(); }, *own);
        if (!one.is_as(*cluster, each.record, each.current)) {
            worst =
                std::max(worst, each.record ? one.keep(each.current, *each.record) : one.unfence());
        }
    }
    return worst;
}

} // namespace lockstep::fence_handlers
