// The nodes to which the leader sends the writes of one volume, and whether requests may run.
//
// The leader's own disk is a member like any other. Requests stop when a member is dropped or the
// set is replaced, and run again only when all members have stored the new set (service.hpp).
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "kernel/replica/mesh/common/schedule.hpp"
#include "kernel/state/lineage.hpp"
#include "kernel/wire/mesh_payloads.hpp"

namespace lockstep::replica::mesh {

using wire::mask_of;
using wire::node_mask;

// What happens to a request of the application.
enum class service : std::uint8_t { waits, runs, fails };

class replica_set {
public:
    explicit replica_set(reconcile_schedule& schedule) : schedule_(schedule) {}

    // The set as the members know it, with the dropped ones. Its position advances with each write.
    const wire::roster& announced() const { return announced_; }
    // These members have missed a write since the set was announced, or may have.
    node_mask dropped() const { return dropped_; }
    node_mask in_sync() const { return announced_.in_step & ~dropped_; }
    node_mask recipients() const { return announced_.recipients & ~dropped_; }
    mesh::service service() const { return service_; }
    // The last generation under which requests ran; 0 if none has run.
    std::uint64_t served_generation() const { return served_generation_; }
    unsigned generations_owed() const { return generations_owed_; }
    // The members' time to answer starts here.
    instant asked_at() const { return asked_at_; }

    void drop(node_mask nodes) {
        if ((announced_.members() & nodes) != 0) {
            dropped_ |= nodes;
            service_ = service::waits;
            schedule_.changed();
        }
    }

    void replace(const wire::roster& next, instant now) {
        LOCKSTEP_CHECK((next.in_step & ~next.recipients) == 0);
        announced_ = next;
        dropped_ = 0;
        service_ = service::waits;
        asked_at_ = now;
        schedule_.changed();
    }

    // The members stay the same.
    void replace_generation(const state::lineage& next, instant now) {
        announced_.lineage = next;
        generations_owed_ = 0;
        asked_at_ = now;
        schedule_.changed();
    }

    void advance(std::uint64_t sectors) { announced_.position += sectors; }
    void asked(instant now) { asked_at_ = now; }
    void owe_generations(unsigned count) { generations_owed_ = std::max(generations_owed_, count); }
    // Requests stop until the members have stored a new generation.
    void require_generation() {
        owe_generations(1);
        pause();
        schedule_.changed();
    }
    // A generation that is not counted cannot outrank others, so a second one would gain nothing.
    void generation_made(bool is_counted) {
        LOCKSTEP_CHECK(generations_owed_ > 0);
        generations_owed_ = is_counted ? generations_owed_ - 1 : 0;
    }
    // The users of the device have seen the data of this generation, under an earlier leader.
    void inherit(std::uint64_t generation) { served_generation_ = generation; }

    // Requests wait until the next decision.
    void pause() { service_ = service_ == service::runs ? service::waits : service_; }
    // True: the service has changed.
    bool decide(mesh::service next) {
        if (next == service::runs) {
            LOCKSTEP_CHECK(announced_.in_step != 0 && dropped_ == 0 && generations_owed_ == 0);
            served_generation_ = announced_.lineage[0];
        }
        return std::exchange(service_, next) != next;
    }

private:
    reconcile_schedule& schedule_;
    wire::roster announced_;
    node_mask dropped_ = 0;
    mesh::service service_ = service::waits;
    unsigned generations_owed_ = 0;
    std::uint64_t served_generation_ = 0;
    instant asked_at_ = 0;
};

} // namespace lockstep::replica::mesh
