#include "daemon/arbiter/peer_link.hpp"

#include <algorithm>
#include <utility>

namespace lockstep::arbiter {

// What the daemon before this one told the engine may take its effect only now.
peer_link::peer_link(const resource_settings& settings, resource_ports& ports)
    : settings_(settings), ports_(ports), dropped_(settings.link_dropped) {
    if (dropped_) {
        ours_until_ = predecessors_until_ = ports.now() + settings.command_limit();
    }
}

void peer_link::engine(const std::optional<engine_facts>& before, const engine_facts& now) {
    const bool is_new =
        before && now.connected && (!before->connected || before->connection != now.connection);
    is_verified_ = now.connected && (is_verified_ || (is_new && ports_.now() >= noted_until_));
    is_drop_unseen_ = is_drop_unseen_ && now.connected && !is_new;
    if (before) {
        // We had told it to connect again, and a person has ended that: perhaps to say
        // --discard-my-data, for a split brain that only the peer has seen.
        const bool stops_calling = !before->connected && !before->stands_alone &&
                                   now.stands_alone && before->started == now.started;
        if (stops_calling && std::exchange(is_given_back_, false) && !now.gave_up) {
            keep_dropped(false);
        }
        note_refusal(*before, now);
    } else if (now.stands_alone && (now.gave_up || now.refusals != 0)) {
        keep_dropped(true); // while no daemon was here
    }
    if (!before || before->stands_alone != now.stands_alone || before->started != now.started) {
        connecting_ = false;
        drop_again_from_ = 0;
    }
    if (now.stands_alone && ports_.now() < ours_until_) {
        keep_dropped(true);
    }
}

// An engine that can't work with the peer as it is gives the link up, and tries no more. What keeps
// them apart goes by: one of two Primaries is demoted, a lost disk comes back.
void peer_link::note_refusal(const engine_facts& before, const engine_facts& now) {
    if (before.primary != now.primary || before.up_to_date != now.up_to_date || now.connected) {
        refused_ = 0;
        connect_from_ = 0;
    }
    if (before.refusals != now.refusals) {
        keep_dropped(true);
        not_connected();
    }
}

void peer_link::not_connected() {
    constexpr unsigned doublings_max = 4;
    connecting_ = false;
    connect_from_ = ports_.now() + (settings_.outdate_limit << std::min(refused_++, doublings_max));
}

void peer_link::keep_dropped(bool dropped) {
    if (std::exchange(dropped_, dropped) != dropped) {
        ports_.keep_dropped(dropped);
    }
}

instant peer_link::drop(engine_command how) {
    if (dropping_ || ports_.now() < drop_again_from_) {
        return dropping_ ? never : drop_again_from_;
    }
    dropping_ = true;
    is_given_back_ = false;
    is_drop_unseen_ = true;
    ours_until_ = never;
    keep_dropped(true);
    ports_.command(how);
    return never;
}

// The engine's word of it may come later, or be of the time before: it may have been connected when
// the command came.
void peer_link::dropped() {
    dropping_ = false;
    drop_again_from_ = ports_.now() + settings_.outdate_limit;
    ours_until_ = std::max(drop_again_from_, predecessors_until_);
}

void peer_link::stood_still(const standstill& when) {
    for (instant* const limit : {&drop_again_from_, &ours_until_, &predecessors_until_,
                                 &connect_from_, &verified_from_, &noted_until_}) {
        when.postpone(*limit);
    }
}

instant peer_link::verify() {
    if (is_verified_ || (verified_from_ != 0 && ports_.now() >= verified_from_)) {
        return 0;
    }
    if (verified_from_ != 0) {
        return verified_from_;
    }
    if (!std::exchange(checking_, true)) {
        is_check_old_ = false;
        ports_.command(engine_command::check_peer);
    }
    return never;
}

void peer_link::checked(bool answered) {
    constexpr unsigned limits_of_a_ping = 3; // by DRBD's defaults it takes 10.5 s
    checking_ = false;
    if (is_check_old_) {
        return;
    }
    is_verified_ = answered;
    verified_from_ = answered ? 0 : ports_.now() + limits_of_a_ping * settings_.outdate_limit;
}

void peer_link::doubt_peer() {
    is_verified_ = false;
    is_check_old_ = true;
    verified_from_ = 0;
}

void peer_link::peer_noted() {
    doubt_peer();
    noted_until_ = ports_.now() + settings_.outdate_limit;
}

instant peer_link::is_back() {
    // This daemon may have stood still until now, with the engine's word unread.
    if (ports_.now() >= ours_until_ && std::exchange(is_drop_unseen_, false)) {
        ours_until_ = ports_.now() + settings_.outdate_limit;
    }
    if (ports_.now() < ours_until_) {
        return ours_until_;
    }
    keep_dropped(false);
    return never;
}

// Less and less often to a peer that was refused. One that has only just been started is about to
// be connected by whoever did that, and `drbdadm up` would fail if it was connected already.
instant peer_link::connect(const engine_facts& engine) {
    if (connecting_) {
        return never;
    }
    const instant from = std::max(connect_from_, engine.started + settings_.outdate_limit);
    if (ports_.now() < from) {
        return from;
    }
    connecting_ = true;
    is_given_back_ = true;
    ports_.command(engine_command::connect);
    return never;
}

} // namespace lockstep::arbiter
