#include "agent/drbdmon/picture.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "agent/drbdmon/peers.hpp"

namespace lockstep::drbdmon {

namespace {

using control::snapshot;
using control::volume_snapshot;

constexpr std::string_view keys =
    "p primary  s secondary  c connect  d disconnect  a attach  v verify  q quit";
constexpr std::array<look, 3> look_of_urgency = {look::good, look::warning, look::bad};

// A resource, and the lines that belong to it.
struct block {
    std::string name;
    status::verdict verdict;
    std::vector<line> lines;
};

std::string cut(std::string text, std::size_t columns) {
    if (text.size() > columns) {
        text.resize(columns);
        if (columns != 0) {
            text.back() = '~';
        }
    }
    return text;
}

std::string padded(std::string_view text, std::size_t columns) {
    return fmt::format("{:<{}}", cut(std::string(text), columns), columns);
}

// Two blanks in front of each line.
std::vector<line> wrapped(const std::string& text, std::size_t columns, look how) {
    std::vector<line> all;
    std::istringstream words(text);
    std::string now;
    for (std::string word; words >> word;) {
        if (!now.empty() && now.size() + 1 + word.size() > columns) {
            all.push_back({{now, how}});
            now.clear();
        }
        now += (now.empty() ? "  " : " ") + word;
    }
    all.push_back({{now, how}});
    return all;
}

std::string duration(std::uint64_t seconds) {
    return seconds == ~std::uint64_t{0} ? "it stands still"
           : seconds < 100              ? fmt::format("{} s left", seconds)
           : seconds < 6000             ? fmt::format("{} min left", seconds / 60)
                                        : fmt::format("{} h left", seconds / 3600);
}

line progress_of(const control::progress_snapshot& progress, std::size_t columns) {
    const std::string after = " " + progress_text(progress);
    constexpr std::size_t frame = 4; // two blanks, two brackets
    const std::size_t width =
        columns > after.size() + frame + 4 ? columns - after.size() - frame : 4;
    const std::size_t done = std::min<std::size_t>(width, width * progress.done_permille / 1000);
    return {{"  [" + std::string(done, '=') + std::string(width - done, '.') + "]", look::strong},
            {after, look::plain}};
}

line row_of(const snapshot& resource, const control::connection_snapshot& connection,
            const volume_snapshot& volume, const std::string& name, look how, std::size_t columns) {
    // A row of a mesh names the peer, so a single role there would be taken for that peer's.
    const std::string roles = resource.is_mesh ? fmt::format("{}/{}", state::name(resource.role),
                                                             state::name(connection.peer_role))
                                               : std::string(state::name(resource.role));
    const std::size_t roles_width = resource.is_mesh ? 19 : 9;
    const std::size_t others = roles_width + 1 + 14 + 1 + 21 + 1;
    const std::size_t width = columns > others + 8 ? columns - others : 8;
    const std::string disks =
        fmt::format("{}/{}", state::name(volume.state.disk),
                    state::name(connection.peer_device(volume.volume).state.peer_disk));
    return {{padded(name, width) + " ", how},
            {padded(roles, roles_width) + " ",
             resource.role == state::role::primary ? look::strong : look::plain},
            {padded(replication_text(resource, connection, volume.volume), 14) + " ", look::plain},
            {cut(disks, 21), look::plain}};
}

block block_of(const snapshot& resource, const status::verdict& how, bool is_chosen,
               std::size_t columns) {
    const look colour = look_of_urgency.at(static_cast<std::size_t>(how.how));
    block made{resource.resource, how, {}};
    for (const volume_snapshot& each : resource.volumes) {
        const std::string name = resource.volumes.size() == 1
                                     ? resource.resource
                                     : fmt::format("{}/{}", resource.resource, each.volume);
        for (const control::connection_snapshot& connection : resource.connections) {
            made.lines.push_back(row_of(resource, connection, each,
                                        name + peer_suffix(resource, connection),
                                        is_chosen ? look::chosen : colour, columns));
            if (const auto& progress = connection.peer_device(each.volume).progress;
                progress.running) {
                made.lines.push_back(progress_of(progress, columns));
            }
        }
        if (!each.waiting_for.empty()) {
            const std::vector<line> why = wrapped(each.waiting_for, columns, look::warning);
            made.lines.insert(made.lines.end(), why.begin(), why.end());
        }
    }
    if (made.lines.empty()) {
        made.lines.push_back({{resource.resource, is_chosen ? look::chosen : colour}});
    }
    if (how.how != urgency::none || is_chosen) {
        for (line& each : wrapped(how.sentence, columns, colour)) {
            made.lines.push_back(std::move(each));
        }
    }
    return made;
}

std::vector<block> blocks_of(const scene& now, const std::string& chosen, std::size_t columns) {
    std::vector<block> all;
    auto verdicts = status::verdicts_of(now.daemon, now.resources, now.silent);
    for (const snapshot& each : now.resources) {
        all.push_back(block_of(each, verdicts.at(each.resource), each.resource == chosen, columns));
        verdicts.erase(each.resource);
    }
    // No engine on this node answers for the others.
    for (const auto& [name, verdict] : verdicts) {
        snapshot unseen;
        unseen.resource = name;
        all.push_back(block_of(unseen, verdict, name == chosen, columns));
    }
    std::sort(all.begin(), all.end(), [](const block& one, const block& other) {
        return one.verdict.how != other.verdict.how ? one.verdict.how > other.verdict.how
                                                    : one.name < other.name;
    });
    return all;
}

line head(const scene& now, const std::vector<block>& all, std::size_t columns) {
    line made = {{now.node + "  ", look::strong}};
    if (all.empty()) {
        made.push_back({"no resource is up: drbdadm up all", look::plain});
    }
    for (const std::string_view label : {"needs somebody", "not protected", "in sync", "safe"}) {
        const auto has_it = [label](const block& each) { return each.verdict.label() == label; };
        if (const auto first = std::ranges::find_if(all, has_it); first != all.end()) {
            made.push_back({fmt::format("{}: {}  ", label, std::ranges::count_if(all, has_it)),
                            look_of_urgency.at(static_cast<std::size_t>(first->verdict.how))});
        }
    }
    std::size_t used = 0;
    for (const span& each : made) {
        used += each.text.size();
    }
    if (used + now.time.size() < columns) {
        made.push_back(
            {std::string(columns - used - now.time.size(), ' ') + now.time, look::faint});
    }
    return made;
}

void shorten(line& any, std::size_t columns) {
    std::size_t left = columns;
    for (span& each : any) {
        if (each.text.size() > left) {
            each.text.resize(left);
        }
        left -= each.text.size();
    }
}

// The chosen one is shown whole, and as many as fit before it.
std::vector<line> list_of(const std::vector<block>& all, const std::string& chosen,
                          std::size_t rows) {
    std::vector<line> lines;
    std::size_t end_of_chosen = 0;
    for (const block& each : all) {
        lines.insert(lines.end(), each.lines.begin(), each.lines.end());
        if (each.name == chosen) {
            end_of_chosen = lines.size();
        }
    }
    const std::size_t from = end_of_chosen > rows ? end_of_chosen - rows : 0;
    lines.erase(lines.begin(), lines.begin() + static_cast<std::ptrdiff_t>(from));
    lines.resize(rows);
    return lines;
}

} // namespace

std::string progress_text(const control::progress_snapshot& of) {
    return fmt::format("{:3} %  {} MiB/s  {}", of.done_permille / 10, of.speed_kib >> 10,
                       duration(of.seconds_left));
}

std::vector<std::string> order_of(const scene& now) {
    std::vector<std::string> names;
    for (const block& each : blocks_of(now, {}, 80)) {
        names.push_back(each.name);
    }
    return names;
}

std::vector<line> picture_of(const scene& now, size of) {
    const std::vector<std::string> names = order_of(now);
    const bool is_there = std::find(names.begin(), names.end(), now.chosen) != names.end();
    const std::string chosen = is_there        ? now.chosen
                               : names.empty() ? std::string()
                                               : names.front();
    const std::vector<block> all = blocks_of(now, chosen, of.columns);
    const std::size_t changes = std::min(now.changes.size(), of.rows / 4);
    constexpr std::size_t others = 2; // head and keys
    const std::size_t rows = of.rows > others + changes ? of.rows - others - changes : 0;
    std::vector<line> lines = {head(now, all, of.columns)};
    for (line& each : list_of(all, chosen, rows)) {
        lines.push_back(std::move(each));
    }
    for (std::size_t at = now.changes.size() - changes; at < now.changes.size(); ++at) {
        lines.push_back({{now.changes[at], look::faint}});
    }
    lines.push_back(now.says.empty() ? line{{std::string(keys), look::faint}}
                                     : line{{now.says, look::strong}});
    lines.resize(of.rows);
    for (line& each : lines) {
        shorten(each, of.columns);
    }
    return lines;
}

} // namespace lockstep::drbdmon
