#include "kernel/replica/mesh/verifies.hpp"

#include "kernel/replica/mesh/drbd9/proposals.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/standing.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

using state::verdict;

bool can_be_compared(const peer_volume& there) {
    if (is_mixed(there.peer.all)) {
        return state_of(there).mixed.is_even && !is_written_by_third(there);
    }
    const node_mask both = own_bit(there.own) | bit_of(there);
    return is_equal(there) ||
           ((state_of(there.own).roster.in_step & both) == both && !is_written_by_third(there));
}

outcome may_verify(const peer_volume& there) {
    if (there.peer.net.verify_alg.empty()) {
        return outcome_of(verdict::no_verify_algorithm);
    }
    if (there.state.connection != connection::connected) {
        return outcome_of(there.connected() ? verdict::resync_running : verdict::need_connection);
    }
    if (is_written_by_third(there)) {
        return refused(code_invalid,
                       "two Secondaries can't be compared while a third node is Primary",
                       "verify on the Primary");
    }
    if (!can_be_compared(there)) {
        return outcome_of(verdict::no_up_to_date_disk);
    }
    return there.own.resizing ? outcome_of(verdict::in_transient_state) : outcome{};
}

void start_verify(peer_volume& there, const on_outcome& done) {
    // The report that tells of it goes before its first request.
    node_of(there.peer.all)
        .commands.emplace_back([&other = there.peer, number = there.number, done] {
            peer_volume* const found = other.find(number);
            if (found != nullptr && !state_of(found->own).told_is_current) {
                return false;
            }
            const outcome judged = found != nullptr ? may_verify(*found) : no_such_volume();
            if (found != nullptr && judged.ok && is_mixed(other.all)) {
                return mixed::propose_verify(*found, done);
            }
            if (found != nullptr && judged.ok) {
                state_of(*found).run = random_id(other.all);
                set_replication(*found, connection::verify_s);
            }
            other.all.defer([done, judged] { done(judged); });
            return true;
        });
    look_again(there.peer.all);
}

void drive_verifies(volume& target) {
    each_neighbour(target, [](peer_volume& there, const report& said) {
        const auto theirs = static_cast<connection>(said.to_you.replication);
        const bool is_same_run = said.to_you.run == state_of(there).run;
        const connection now = there.state.connection;
        if (now == connection::connected && theirs == connection::verify_s && !is_same_run) {
            state_of(there).run = said.to_you.run;
            if (can_be_compared(there)) {
                set_replication(there, connection::verify_t);
            }
        } else if (!state::is_verify(now) || there.run.finishing) {
            return;
        } else if (!can_be_compared(there) ||
                   (now == connection::verify_s &&
                    (theirs == now || (is_same_run && theirs != connection::verify_t)))) {
            end_run(there);
        } else if (now == connection::verify_t &&
                   (theirs != connection::verify_s || !is_same_run)) {
            there.peer.verify.finish(there);
        }
    });
}

} // namespace lockstep::replica::mesh
