#include "kernel/replica/mesh/overdue_reports.hpp"

#include "kernel/replica/mesh/links.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

static instant report_deadline(const peer_volume& there, const report& said) {
    const instant since = state_of(there).report_owed_since;
    if (since == never) {
        return never;
    }
    const unsigned timeouts = is_overtaken(there.own, said) ? 1 : there.peer.net.ko_count;
    return timeouts == 0 ? never : since + deciseconds(there.peer.net.timeout_ds) * timeouts;
}

void expect_new_reports(peer& from) {
    from.each_volume([now = from.all.now()](peer_volume& each) {
        if (state_of(each).heard && state_of(each).heard->roster != 0) {
            state_of(each).report_owed_since = std::min(state_of(each).report_owed_since, now);
        }
    });
}

void drop_overdue_peers(volume& target) {
    each_neighbour(target, [&all = *target.owner](peer_volume& there, const report& said) {
        const instant end = report_deadline(there, said);
        if (all.now() >= end) {
            drop_link(there.peer, connection::timeout,
                      "the peer has not stored its metadata in time. Its disk may hang: check it, "
                      "or run drbdadm detach --force there");
        } else if (end != never) {
            node_of(all).alarm.arm_earlier(end);
        }
    });
}

bool awaits_report(const machinery& all) {
    return any_volume(all, [](const volume& each) {
        return any_neighbour(each, [](const peer_volume& there, const report& said) {
            return report_deadline(there, said) != never;
        });
    });
}

} // namespace lockstep::replica::mesh
