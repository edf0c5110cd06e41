#include "kernel/replica/machinery/state_log.hpp"

#include <fmt/compile.h>
#include <fmt/format.h>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica {

void log_change(const peer_volume& target, const state::volume_state& before,
                const state::volume_state& after) {
    const machinery& all = *target.own.owner;
    fmt::memory_buffer text;
    const auto add = [&](const char* what, auto from, auto to) {
        if (from != to) {
            fmt::format_to(fmt::appender(text), FMT_COMPILE("{}( {} -> {} ) "), what,
                           state::name(from), state::name(to));
        }
    };
    add("peer", before.peer_role, after.peer_role);
    add("role", before.role, after.role);
    add("conn", before.connection, after.connection);
    add("disk", before.disk, after.disk);
    add("pdsk", before.peer_disk, after.peer_disk);
    const auto flag = [&](const char* what, bool from, bool to) {
        if (from != to) {
            fmt::format_to(fmt::appender(text), FMT_COMPILE("{}( {} -> {} ) "), what, from ? 1 : 0,
                           to ? 1 : 0);
        }
    };
    flag("susp", before.suspended(), after.suspended());
    flag("aftr_isp", before.sync_paused_after, after.sync_paused_after);
    flag("peer_isp", before.sync_paused_peer, after.sync_paused_peer);
    flag("user_isp", before.sync_paused_user, after.sync_paused_user);
    if (text.size() != 0) {
        all.log(log_level::info, target, {text.data(), text.size()});
    }
}

} // namespace lockstep::replica
