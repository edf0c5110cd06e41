#include "daemon/pacemaker/fence_handlers/remote_outdate.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include <qb/qbdefs.h>

#include <qb/qbloop.h>

#include "daemon/base/process/child_process.hpp"

namespace lockstep::fence_handlers {

result<std::vector<std::string>> peer_addresses(const std::vector<std::string>& words,
                                                const std::string& host_name) {
    std::vector<std::string> own;
    std::vector<std::string> others;
    std::vector<std::string>* of_host = nullptr;
    for (std::size_t each = 0; each < words.size(); ++each) {
        if (words[each] == "on" && each + 1 < words.size()) {
            of_host = words[++each] == host_name ? &own : &others;
        } else if (of_host != nullptr) {
            of_host->push_back(words[each]);
        }
    }
    if (own.empty() || others.empty()) {
        return fail("the addresses of both hosts are needed", {},
                    "outdate-peer.sh on HOST ADDRESS... on HOST ADDRESS...");
    }
    return others;
}

answer answer_of(const std::vector<std::optional<int>>& exit_codes) {
    // A Primary refuses wherever it is asked, and says so at least once.
    constexpr std::array<std::pair<int, answer>, 3> known = {
        {{17, answer::is_primary}, {5, answer::inconsistent}, {0, answer::fenced}}};
    for (const auto& [code, means] : known) {
        if (std::find(exit_codes.begin(), exit_codes.end(), code) != exit_codes.end()) {
            return means;
        }
    }
    return answer::unreachable;
}

answer outdate_over_ssh(const std::vector<std::string>& addresses, const std::string& resource,
                        std::chrono::seconds limit) {
    qb_loop_t* const loop = qb_loop_create();
    std::vector<std::optional<int>> codes(addresses.size());
    {
        std::size_t open = addresses.size();
        std::vector<std::unique_ptr<daemon::child_process>> all;
        for (std::size_t each = 0; each < addresses.size(); ++each) {
            daemon::child_process::hooks calls;
            calls.ended = [&, each](const daemon::child_end& end) {
                codes[each] = end.exit_code;
                if (--open == 0) {
                    qb_loop_stop(loop);
                }
            };
            all.push_back(std::make_unique<daemon::child_process>(
                loop,
                daemon::program{
                    {"ssh", addresses[each], "drbdadm", "outdate", resource}, {}, {}, limit},
                calls));
        }
        if (open != 0) {
            qb_loop_run(loop);
        }
    }
    qb_loop_destroy(loop);
    return answer_of(codes);
}

} // namespace lockstep::fence_handlers
