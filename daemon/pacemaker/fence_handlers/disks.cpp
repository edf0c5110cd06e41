#include "daemon/pacemaker/fence_handlers/disks.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <fstream>
#include <iterator>
#include <sstream>
#include <vector>

#include "agent/status/event_reducer.hpp"
#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::fence_handlers {

namespace {

constexpr std::chrono::seconds answer_within{10};
constexpr std::array<std::string_view, 10> unlinked = {
    "cs:StandAlone",   "cs:Disconnecting",  "cs:Unconnected",   "cs:Timeout",
    "cs:BrokenPipe",   "cs:NetworkFailure", "cs:ProtocolError", "cs:TearDown",
    "cs:WFConnection", "cs:WFReportParams"};

std::vector<std::string_view> words_of(std::string_view text, std::string_view apart) {
    std::vector<std::string_view> words;
    while (!text.empty()) {
        const std::size_t begin = std::min(text.find_first_not_of(apart), text.size());
        const std::size_t end = std::min(text.find_first_of(apart, begin), text.size());
        if (end > begin) {
            words.push_back(text.substr(begin, end - begin));
        }
        text.remove_prefix(end);
    }
    return words;
}

// Adds up what is said of each volume.
class sum {
public:
    void role(bool primary) {
        all_.configured = true;
        all_.primary |= primary;
    }
    void own(std::string_view state) {
        all_.up_to_date &= state == "UpToDate";
        all_.consistent &= state == "UpToDate" || state == "Consistent";
        ++own_;
    }
    void peer(std::string_view state) {
        all_.peers_up_to_date &= state == "UpToDate";
        ++peers_;
    }
    void link(bool there) {
        all_.linked &= there;
        ++links_;
    }
    disks result() const {
        disks made = all_;
        made.linked &= links_ != 0;
        made.up_to_date &= own_ != 0;
        made.consistent &= own_ != 0;
        made.peers_up_to_date &= peers_ != 0;
        return made;
    }

private:
    disks all_ = {false, false, true, true, true, true};
    unsigned links_ = 0;
    unsigned own_ = 0;
    unsigned peers_ = 0;
};

// "Primary/Secondary": ours first.
std::pair<std::string_view, std::string_view> pair_of(std::string_view word) {
    const std::size_t middle = std::min(word.find('/'), word.size());
    return {word.substr(0, middle), word.substr(std::min(middle + 1, word.size()))};
}

} // namespace

//  0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----
disks disks_of_proc(std::string_view text, std::string_view minors) {
    const auto wanted = words_of(minors, " ");
    std::vector<std::string_view> missing = wanted;
    sum all;
    for (const std::string_view line : words_of(text, "\n")) {
        const auto words = words_of(line, " ");
        if (words.size() < 4 || !words[0].ends_with(':') || !words[2].starts_with("ro:") ||
            !words[3].starts_with("ds:")) {
            continue;
        }
        const std::string_view minor = words[0].substr(0, words[0].size() - 1);
        if (std::erase(missing, minor) == 0) {
            continue;
        }
        all.role(pair_of(words[2].substr(3)).first == "Primary");
        all.link(std::find(unlinked.begin(), unlinked.end(), words[1]) == unlinked.end());
        const auto [own, peer] = pair_of(words[3].substr(3));
        all.own(own);
        all.peer(peer);
    }
    for (std::size_t each = 0; each < missing.size(); ++each) {
        all.own("Diskless");
        all.peer("DUnknown");
    }
    return all.result();
}

static disks disks_of(const control::snapshot& resource) {
    sum all;
    all.role(resource.role == state::role::primary);
    for (const control::volume_snapshot& each : resource.volumes) {
        if (!each.client) {
            all.own(state::name(each.state.disk));
        }
    }
    for (const control::connection_snapshot& connection : resource.connections) {
        all.link(connection.is_linked());
        for (const control::peer_device_snapshot& each : connection.peer_devices) {
            if (!each.client) {
                all.peer(state::name(each.state.peer_disk));
            }
        }
    }
    return all.result();
}

result<disks> disks_of_events(std::string_view text, const std::string& resource) {
    return status::parse_listing(text, resource).map([](const auto& listed) {
        return listed ? disks_of(*listed) : disks{};
    });
}

disks read_disks(const std::string& resource, const std::string& minors) {
    std::ifstream proc("/proc/drbd");
    const std::string text{std::istreambuf_iterator<char>(proc), {}};
    const disks in_kernel = disks_of_proc(text, minors);
    if (in_kernel.configured) {
        return in_kernel;
    }
    const auto said =
        daemon::run_to_end({{"drbdsetup", "events2", "--now", resource}, {}, {}, answer_within});
    return disks_of_events(said.output, resource).value_or(disks{});
}

} // namespace lockstep::fence_handlers
