#include "kernel/replica/mesh/open_writes.hpp"

#include "kernel/replica/mesh/drbd9/busy_source.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

template <class Use>
void each_open_write(const volume& target, Use use) {
    const auto& writes = node_of(*target.owner).open_writes;
    for (open_write* each = writes.front(); each != nullptr;) {
        open_write& present = *std::exchange(each, writes.after(*each));
        if (present.target == &target) {
            use(present);
        }
    }
}

bool overlaps(const open_write& write, std::uint64_t sector, std::uint64_t sectors) {
    return write.sector < sector + sectors && sector < write.sector + write.sectors;
}

// What the Primary's own disk gets is in its own activity log.
void mark(const open_write& write, peer_volume& there) {
    const bool is_logged_there =
        node_of(there.peer.all).leader == &there.peer && (write.recipients & bit_of(there)) != 0;
    if (!is_logged_there && there.own.disk != nullptr &&
        there.own.disk->keeps_bitmap(there.peer.id)) {
        node_of(there.peer.all).is_due |= there.bits().weight() == 0;
        there.bits().set(write.sector, write.sectors);
    }
}

void forget(node& own, open_write& write) {
    own.marked_writes -= write.is_marked ? 1 : 0;
    own.open_writes.remove(write);
    own.open_pool.give_back(write);
    if (peer* const held = std::exchange(own.held_link, nullptr)) {
        held->link.release_data();
    }
}

// In a mixed mesh no roster says who has missed something.
void mark_as_missed(const open_write& write, peer_volume& there) {
    if ((write.recipients & bit_of(there)) == 0) {
        state_of(there).mixed.has_missed_write = true;
        node_of(there.peer.all).is_due |= std::exchange(state_of(there).mixed.is_even, false);
    }
    mark(write, there);
}

// DRBD 9 may send no PEER_ACK before we have read on.
void make_room(node& own) {
    open_write& oldest = *own.open_writes.front();
    for (peer_volume* each : oldest.target->at) {
        &each->peer == own.leader ? mark(oldest, *each) : mark_as_missed(oldest, *each);
    }
    forget(own, oldest);
    mixed::note_unlisted_writes(*own.leader);
}

void settle_write(const open_write& write, peer_volume& there, bool has_it) {
    if (is_mixed(there.peer.all)) {
        if (!has_it) {
            mark_as_missed(write, there);
        }
        node_of(there.peer.all).is_due |= write.is_marked;
    } else if (!has_it) {
        if (there.state.connection != connection::starting_sync_s &&
            !state_of(there).indirect.is_running) {
            end_run(there);
        }
        mark(write, there);
    } else if (is_resync_running(there.state.connection) && is_written_by_third(there)) {
        there.clear_marks(write.sector, write.sectors);
    }
}

} // namespace

bool write_arrives(peer_request& write) {
    peer& from = write.target->peer;
    volume& target = write.target->own;
    node& own = node_of(from.all);
    if (own.leader != &from || (state_of(target).roster.recipients & own_bit(target)) == 0 ||
        write.size == 0) {
        return false;
    }
    state_of(target).position += write.sectors();
    open_write* const added = own.open_pool.take();
    LOCKSTEP_CHECK(added != nullptr);
    *added = {{},
              &target,
              write.sector,
              write.sectors(),
              from.writes.stream_position,
              state_of(target).roster.recipients};
    own.open_writes.push_back(*added);
    if (own.open_pool.available() == 0 && own.mixed) {
        make_room(own);
    } else if (own.open_pool.available() == 0) {
        own.held_link = &from;
        from.link.hold_data();
    }
    // The source may have answered before it had this write.
    const bool is_from_third = !is_target(*write.target) && !own.mixed;
    const bool may_spoil = target.state.disk == disk::inconsistent && (is_from_third || own.mixed);
    for (peer_request* each = may_spoil ? target.peer_requests.front() : nullptr; each != nullptr;
         each = target.peer_requests.after(*each)) {
        each->failed |= each->what != peer_request::kind::write && each->overlaps(write) &&
                        (is_from_third || each->block_id == mixed::block_id_of_read);
    }
    return true;
}

void peer_ack_received(peer& from, const wire::peer_ack& said) {
    node& own = node_of(from.all);
    state_of(from).mixed.settled_through = said.position;
    while (own.leader == &from && !own.open_writes.empty() &&
           own.open_writes.front()->position <= said.position) {
        const open_write write = *own.open_writes.front();
        forget(own, *own.open_writes.front());
        for (peer_volume* each : write.target->at) {
            settle_write(write, *each, (said.nodes & bit_of(*each)) != 0);
        }
    }
}

void give_up_open_writes(volume& target) {
    each_open_write(target, [&target](open_write& write) {
        for (peer_volume* each : target.at) {
            mark_as_missed(write, *each);
        }
        forget(node_of(*target.owner), write);
    });
}

void mark_open_writes(peer_volume& there) {
    each_open_write(there.own, [&there](open_write& write) {
        mark(write, there);
        write.recipients |= bit_of(there);
    });
}

void doubt_recipients(volume& target) {
    each_open_write(target, [&target](open_write& write) {
        write.recipients &= state_of(target).roster.in_step;
    });
}

void log_forgets(volume& target, std::uint64_t sector, std::uint64_t sectors) {
    each_open_write(target, [&](open_write& write) {
        if (overlaps(write, sector, sectors) && !std::exchange(write.is_marked, true)) {
            ++node_of(*target.owner).marked_writes;
            for (peer_volume* each : target.at) {
                mark(write, *each);
            }
        }
    });
}

void restore_marks(peer_volume& there) {
    if (node_of(there.peer.all).marked_writes > 0) {
        each_open_write(there.own, [&there](const open_write& write) {
            if (write.is_marked) {
                mark(write, there);
            }
        });
    }
}

void clear_marks(peer_volume& there) {
    if (there.bits().weight() == 0 || there.has_differences ||
        there.state.connection > connection::connected) {
        return;
    }
    const auto before = there.bits().weight();
    const bool was_due = node_of(there.peer.all).is_due;
    there.bits().clear_all();
    restore_marks(there);
    if (there.bits().weight() == before) {
        // All are of open writes: another look would find the same.
        node_of(there.peer.all).is_due = was_due;
        return;
    }
    if (there.bits().weight() == 0 && !there.own.disk->storing_bitmap() &&
        there.own.move == nullptr) {
        there.own.disk->store_bitmap([](bool) {});
    }
    look_again(there.peer.all);
}

bool is_written_by_third(const peer_volume& there) {
    const machinery& all = there.peer.all;
    return follows(there.own) && !is_primary(all) && node_of(all).leader != &there.peer;
}

bool has_open_write(const volume& target, std::uint64_t sector, std::uint64_t sectors) {
    bool found = false;
    each_open_write(target,
                    [&](const open_write& write) { found |= overlaps(write, sector, sectors); });
    return found;
}

bool lacks_open_write(const peer_volume& there) {
    bool found = false;
    each_open_write(there.own, [&](const open_write& write) {
        found |= (write.recipients & bit_of(there)) == 0;
    });
    return found;
}

} // namespace lockstep::replica::mesh
