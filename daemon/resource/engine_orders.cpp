#include "daemon/resource/engine_orders.hpp"

namespace lockstep::daemon {

engine_order meaning_of(arbiter::engine_command what) {
    switch (what) {
    case arbiter::engine_command::drop_link:
        return {engines::command::drop_link, "drop the link",
                "the peer's place in the record is about to change"};
    case arbiter::engine_command::disconnect:
        return {engines::command::disconnect, "disconnect", "this node is leaving"};
    case arbiter::engine_command::connect:
        return {engines::command::connect, "connect", "the record permits the connection again"};
    case arbiter::engine_command::check_peer:
        return {engines::command::check_peer, "ping its peer", "the peer may have failed"};
    case arbiter::engine_command::outdate:
        return {engines::command::outdate, "outdate the disk",
                "the peer continues without this disk"};
    case arbiter::engine_command::outdate_peer:
        return {engines::command::outdate_peer, "mark its peer as Outdated",
                "the record no longer lists the peer as in sync"};
    case arbiter::engine_command::promote:
        return {engines::command::promote, "promote", "this node was chosen as Primary"};
    case arbiter::engine_command::promote_alone:
        return {engines::command::promote_alone, "promote",
                "this node was chosen as Primary, and the peer is excluded"};
    case arbiter::engine_command::isolate_primary:
        return {engines::command::isolate_primary, "disconnect from the Primary",
                "the cluster network does not reach that node"};
    case arbiter::engine_command::demote_with_errors:
        break;
    }
    return {engines::command::demote_with_errors, "demote and fail pending I/O",
            "this node may no longer be Primary"};
}

} // namespace lockstep::daemon
