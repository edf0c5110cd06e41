// What the fence-peer handlers of this node's engine ask, and wait for: whether the record is
// without the peer, or without this node, whose disk has failed. Sans I/O.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "daemon/arbiter/resource_ports.hpp"

namespace lockstep::arbiter {

// What the engine's fence-peer handler asks for.
enum class fence_cause : std::uint8_t {
    link,             // the peer cannot be reached
    disk,             // it can, and does not have what was written
    own_disk,         // this node does not have it
    unconfirmed_disk, // it is to be promoted, and the peer has no disk to compare with
};

// The engine's numbers for one call of the handler. They place the call among the engine's reports,
// which reach the daemon on another path. 0: the engine has not given that number.
struct fence_call {
    std::uint64_t link = 0; // the connection that the call is about
    std::uint64_t number = 0;
};

class fence_questions {
public:
    // Both outlive it.
    fence_questions(const resource_settings& settings, resource_ports& ports)
        : settings_(settings), ports_(ports) {}

    // A handler may be faster than what the engine says of its link; none: it has said nothing yet.
    void ask(std::uint64_t request, fence_cause cause, fence_call call,
             const std::optional<engine_facts>& engine);
    void give_up(std::uint64_t request); // the handler waits no longer

    bool about_peer() const { return !about_peer_.empty(); }
    bool about_own_disk() const { return !about_own_disk_.empty(); }
    // A Primary was told that it may not go on: it stays frozen until it is demoted, whatever the
    // record says since.
    bool is_refused() const { return is_refused_; }
    // The record was committed after each of them was asked: one that is older says nothing of what
    // happened since.
    bool is_peer_settled_by(const resource_record& record) const;
    bool is_own_disk_settled_by(const resource_record& record) const;
    // Of those about the peer; there has to be one.
    instant last_asked() const { return about_peer_.rbegin()->second.asked; }

    void stood_still(const standstill& when);

    void answer_about_peer(fence_answer with);
    void answer_about_own_disk(fence_answer with);
    // Of a Primary that is to be demoted. Its engine outdates its disk if it hears that this node
    // `is_out` of the record's set; who is in it may be the only one that has everything.
    void refuse_about_peer(bool is_out);

    // Answers those that the engine does not wait for any more. `is_out`: the record's set is
    // without this node.
    void drop_void(const engine_facts& engine, bool is_out);
    // When to call drop_void() again, whatever the engine says until then; or never.
    instant void_from(const engine_facts& engine) const;
    // A handler has asked about the peer, and the engine's word of what it asks about is on its
    // way: until then, at the latest. Or never: none is.
    instant word_awaited_until(const engine_facts& engine) const;
    // What the engine has said of the peer was said before the last link was lost that a handler
    // has asked about, or the peer's disk; or it may have been: until this time at the latest.
    instant word_is_old_until(const engine_facts& engine) const;

private:
    struct question {
        fence_cause cause = fence_cause::link;
        fence_call call;
        std::uint64_t connection = 0; // link, if not told: after which loss
        instant asked = 0;
        std::optional<version> since; // a later version answers; none: nothing was committed yet
    };
    using questions = std::map<std::uint64_t, question>;

    static bool is_early(const question& asked, const engine_facts& engine);
    static bool is_resynced_since(const question& asked, const engine_facts& engine);
    static bool are_settled_by(const questions& which, const resource_record& record);
    bool is_void(const question& asked, const engine_facts& engine) const;
    bool is_late(const question& asked) const {
        return ports_.now() >= asked.asked + settings_.outdate_limit;
    }
    void answer(questions& which, fence_answer with);

    const resource_settings& settings_;
    resource_ports& ports_;
    questions about_peer_;
    questions about_own_disk_;
    bool is_refused_ = false;
    question last_about_link_;   // answered or not
    instant engine_started_ = 0; // when that was started
    // Questions about the peer's disk, answered or not, that a report of UpToDate may be older
    // than.
    std::vector<question> disk_doubts_;
};

} // namespace lockstep::arbiter
