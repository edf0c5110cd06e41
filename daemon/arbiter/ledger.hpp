// The record of a cluster, kept by the majority of its daemons. Sans I/O: what the group delivers
// and what the disk has done goes in, what is to be sent and stored comes out.
//
// A configuration (the members of the process group) becomes a view in two steps. Its members tell
// each other what they have; each promises on its disk to take nothing of a lower view, and says
// so. Once members with a majority of the votes have promised, the highest version of each record
// is written again in the new view, and only then are proposals judged. A version is committed when
// a majority has acknowledged it, in its own view, from its disk. All members see the same messages
// in the same order, and judge them alike.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "daemon/arbiter/ledger_writer.hpp"
#include "daemon/arbiter/message.hpp"
#include "daemon/arbiter/quorum_device.hpp"
#include "daemon/arbiter/record.hpp"
#include "daemon/arbiter/sole_voter.hpp"
#include "daemon/arbiter/state_exchange.hpp"
#include "daemon/arbiter/votes.hpp"

namespace lockstep::arbiter {

// What the ledger asks for. Nothing of it may call the ledger before it has returned.
class ledger_ports {
public:
    virtual ~ledger_ports() = default;
    // To all members, this one included.
    virtual void broadcast(const message& what) = 0;
    // Onto the disk, durably, in place of what is there; then stored(). One at a time.
    virtual void store(const ledger_state& state) = 0;
    // The present version of a resource's record, or of the cluster's, has become a committed one.
    virtual void committed(std::string_view resource) = 0;
    virtual void cluster_committed() = 0;
    // Whether the record can be changed here has changed: open().
    virtual void view_moved() = 0;
    // This node's own proposal for a resource is the present version now, or void.
    virtual void judged(std::string_view resource, bool accepted) = 0;
    // Something that should not be; for the log and the status.
    virtual void problem(const std::string& what) = 0;
    virtual std::string name_of(node_id node) const { return "node " + std::to_string(node); }
    virtual instant now() const { return 0; }
};

class ledger {
public:
    // `kept`: what the disk holds; none if there is no file. `nonce`: random.
    ledger(node_id self, const std::optional<ledger_state>& kept, std::uint64_t nonce,
           ledger_ports& ports);
    ledger(const ledger&) = delete;
    ledger& operator=(const ledger&) = delete;

    // --- what happens ---

    // The group has these members now, this node among them.
    void configured(const node_set& members);
    // This node is not in the group.
    void alone();
    void delivered(node_id from, const message& what);
    // The last store() is durable; or has failed, and will be tried again when retry() is called.
    void stored();
    void store_failed();
    void retry() { writer_.catch_up(); }
    // See quorum_device.hpp. Corosync's count is passed on after the connection that it came by.
    void device_connected(std::uint64_t connection);
    void corosync_counted(bool is_quorate, bool is_alone);
    void claim_fencing(bool is_claimed);
    // A message of another member was ordered after one that this node sent at that time.
    void was_in_contact(instant when);
    // See stored_right_wait.
    void network_changed(bool has_link, instant join_time);
    // An engine of this node is Primary, so only the daemon has restarted, and not the machine.
    void trust_stored_right();
    // At wakes_at().
    void timer();

    // --- what is wanted ---

    // Makes a cluster of this node alone, if it has no record and knows of none.
    bool found_cluster(std::uint64_t incarnation, std::uint32_t votes);
    // The administrator declares the absent voters gone for good. The records of the members may
    // be stale, so all resources are put on hold. False unless the members are a minority.
    bool force_majority();
    // Sends a proposal upon the present version. False: nothing can be changed now.
    bool propose(const std::string& resource, const change& what);
    bool propose_cluster(const change& what);
    // That absent node is off for certain. Heard in this configuration only: said again in the
    // next.
    void say_off(node_id node);

    // --- what is known ---

    // The absent nodes, if all that keeps the members from a decision is that these may be on.
    node_set off_to_decide() const;
    // Whether the other members of the open view would decide after that node was lost, or fenced.
    bool would_decide_without(node_id lost, bool is_fenced) const;
    // Whether the members of the open view would decide if these were the voting nodes.
    bool would_decide_with(const vote_list& nodes) const;
    // In a minority: the members whose votes do not count, because they have no record.
    node_set members_without_record() const;
    // The members that were found with an older state than they had: see restored_state.hpp.
    const node_set& restored_members() const { return restored_; }
    // Why this node does not use the stored right to decide alone, which would give it a majority.
    stored_right_wait::obstacle right_waits_for() const;
    instant wakes_at() const;
    // There is no majority only because this node began to add that member as its first partner
    // before the member had the record. Nothing can have been decided since.
    bool is_stuck_adding(node_id node) const;
    const quorum_device& device() const { return device_; }
    // See sole_voter.hpp.
    bool is_sole_voter() const { return may_decide_alone(state_, self_); }

    // Proposals are judged: a majority has promised this view.
    bool open() const { return phase_ == phase::open; }
    // Whether there is a majority is known, and the present version of the record committed, if
    // there is one. `resource`: empty for the cluster's.
    bool settled(const std::string& resource) const;
    std::uint64_t view() const { return view_; }
    const node_set& members() const { return exchange_.members(); }
    // In which messages and the state are written: the newest that all members know.
    std::uint8_t format() const { return exchange_.format(); }
    // Until each member has named its newest format, format() is the oldest one.
    bool knows_format() const { return exchange_.knows_format(); }
    node_set members_older_than(std::uint8_t format) const {
        return exchange_.members_older_than(format);
    }
    // It grows whenever the members or the records may have changed.
    std::uint64_t revision() const { return revision_; }
    const ledger_state& state() const { return state_; }
    // None while the present version is not committed.
    const resource_record* committed_resource(const std::string& name) const;
    const cluster_record* committed_cluster() const;

private:
    enum class phase : std::uint8_t {
        alone,     // not in the group
        gathering, // not every member has told what it has
        minority,  // they have no majority
        promising, // members with a majority, of whom not enough have promised
        open,
    };
    // Of one record, in this view.
    struct progress {
        node_map<std::uint64_t> acknowledged; // the highest counter
        std::optional<std::uint64_t> told;    // of our own acknowledgements
        bool committed = false;               // the present version
        std::optional<version> ordered;       // upon which the first member has ordered a proposal
    };

    void receive(node_id from, const present& what);
    void receive(node_id from, const hello& what);
    void receive(node_id from, const promised& what);
    void receive(node_id from, const acknowledged& what);
    void receive(node_id from, const votes_again& what);
    void receive(node_id from, const excuse& what);
    void receive(node_id from, const proposal& what);
    void receive(node_id, const outdate_request&) {} // not the ledger's
    void receive(node_id, const outdate_answer&) {}
    void receive(node_id, const report&) {}

    void order(node_id from, proposal what);
    bool judge(const proposal& what);
    version present_version(const proposal& of) const;

    void start_over();
    void leave_view(phase next);
    // This node has a new record to tell, or has asked for a new view.
    bool is_restarting() const { return founded_ || exchange_.is_own_announcement_pending(); }
    bool knows_all() const { return phase_ >= phase::minority; }
    void weigh();
    void judge();
    bool can_form(std::uint64_t incarnation);
    void note_restored_members();
    void open_view();
    void save();
    void tell_what_is_stored();
    void tell_records();
    void note_position(node_id of, std::uint64_t counted);
    void check_all();
    void finish_change_of_voters();
    void check(std::string_view name, const record_head& record, progress& known);
    void regain_vote();
    void renew_sole_voter();
    void end_sole_view();
    void follow_device(bool needs_common_view);
    void count_device();
    bool decided_by(const node_set& nodes) const;

    const node_id self_;
    ledger_ports& ports_;
    ledger_state state_;
    std::uint64_t revision_ = 0;

    phase phase_ = phase::alone;
    electorate who_;
    quorum_device device_;
    stored_right_wait right_wait_;
    bool steady_ = false;  // was in an open view since the start
    bool founded_ = false; // a cluster, which nobody was told of yet
    state_exchange exchange_;
    ledger_writer writer_;

    // The view that is being formed, or is open.
    std::uint64_t next_view_ = 0; // what it will be
    std::uint64_t view_ = 0;
    ledger_state best_;
    node_set restored_;
    // Resources with no new Primary or in-sync node since a restored node has left their sets.
    std::set<std::string> shrunk_;
    node_map<std::uint64_t> counted_; // the sum of the counters that each member has acknowledged
    node_set promised_;
    bool told_promise_ = false;
    bool told_vote_ = false;
    progress cluster_;
    std::map<std::string, progress, std::less<>> resources_;
};

} // namespace lockstep::arbiter
