#include "agent/drbdmon/changes.hpp"
#include "agent/drbdmon/peers.hpp"

#include <algorithm>
#include <array>
#include <ctime>
#include <iterator>
#include <utility>

#include <fmt/format.h>

namespace lockstep::drbdmon {

namespace {

constexpr std::size_t lines_max = 200;

// What was there at the first look may be weeks old. A line may quote what a peer has sent.
std::string shown(control::log_line line, bool with_day) {
    const auto seconds = static_cast<std::time_t>(line.time_us / 1'000'000);
    std::tm local{};
    ::localtime_r(&seconds, &local);
    std::array<char, 32> time{};
    std::strftime(time.data(), time.size(), with_day ? "%F %T " : "%T ", &local);
    std::ranges::replace_if(
        line.text, [](char each) { return each < ' ' || each > '~'; }, '?');
    return time.data() + line.text;
}

} // namespace

changes::states changes::states_of(const std::vector<control::snapshot>& now) {
    states all;
    for (const control::snapshot& each : now) {
        all[each.resource + " role"] = state::name(each.role);
        for (const control::connection_snapshot& connection : each.connections) {
            all[each.resource + peer_suffix(each, connection) + " peer"] =
                state::name(connection.peer_role);
        }
        for (const control::volume_snapshot& volume : each.volumes) {
            const std::string name = each.volumes.size() == 1
                                         ? each.resource
                                         : fmt::format("{}/{}", each.resource, volume.volume);
            all[name + " disk"] = state::name(volume.state.disk);
            for (const control::connection_snapshot& connection : each.connections) {
                const state::peer_part& there = connection.peer_device(volume.volume).state;
                all[name + peer_suffix(each, connection) + " connection"] =
                    state::name(there.connection);
                all[name + peer_suffix(each, connection) + " peer's disk"] =
                    state::name(there.peer_disk);
            }
        }
    }
    return all;
}

void changes::add_log(const std::vector<control::snapshot>& now) {
    std::vector<control::log_line> fresh;
    for (const control::snapshot& each : now) {
        std::vector<control::log_line>& known = logged_[each.resource];
        std::ranges::copy_if(each.log, std::back_inserter(fresh), [&](const auto& line) {
            return std::ranges::find(known, line) == known.end();
        });
        known = each.log;
    }
    std::ranges::stable_sort(fresh, {}, &control::log_line::time_us);
    for (control::log_line& each : fresh) {
        lines_.push_back(shown(std::move(each), is_first_));
    }
}

void changes::look(const std::vector<control::snapshot>& now, const std::string& time) {
    add_log(now);
    states present = states_of(now);
    for (const auto& [what, is] : present) {
        const auto was = before_.find(what);
        if (!is_first_ && (was == before_.end() || was->second != is)) {
            lines_.push_back(was == before_.end()
                                 ? fmt::format("{} {}: {}", time, what, is)
                                 : fmt::format("{} {}: {} -> {}", time, what, was->second, is));
        }
    }
    for (const auto& [what, was] : before_) {
        if (!present.contains(what)) {
            lines_.push_back(fmt::format("{} {}: {} -> gone", time, what, was));
        }
    }
    if (lines_.size() > lines_max) {
        lines_.erase(lines_.begin(), lines_.end() - static_cast<std::ptrdiff_t>(lines_max));
    }
    before_ = std::move(present);
    is_first_ = false;
}

} // namespace lockstep::drbdmon
