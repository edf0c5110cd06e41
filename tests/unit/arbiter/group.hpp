// A group of daemons, their network and their disks, as corosync's closed process groups promise
// them: one order of messages in each configuration, the same messages before the next for those
// who go there together, and what was sent too late delivered in the next. Driven by a seed.
#pragma once

#include <any>
#include <array>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <random>
#include <vector>

#include "daemon/arbiter/arbiter.hpp"
#include "kernel/base/bytes.hpp"

namespace lockstep::arbiter::test {

class group;

// What the daemons' nodes are besides: engines, handlers, fencing devices, a clock.
class surroundings {
public:
    virtual ~surroundings() = default;
    virtual void command(node_id at, engine_command what) = 0;
    virtual void answer(node_id at, std::uint64_t request, fence_answer with) = 0;
    virtual void keep_dropped(node_id at, bool dropped) = 0;
    virtual void fence(node_id at, node_id which) = 0;
    virtual void set_timer(node_id at, instant when) = 0;
    virtual instant now() const = 0;
    virtual void committed(node_id /*at*/, const resource_record& /*record*/) {}
};

// A daemon that has an arbiter of its own. It sends and stores through its member.
class whole_daemon {
public:
    virtual ~whole_daemon() = default;
    virtual void start(std::uint64_t seed) = 0;
    virtual void stop() = 0;
    virtual const ledger* book() const = 0; // null while it does not run
    virtual void configured(const node_set& members) = 0;
    virtual void delivered(node_id from, const message& what) = 0;
    virtual void delivered(node_id from, const std::any& other) = 0;
    virtual void stored() = 0;
};

// A daemon, its node and its disk. Without a whole daemon it runs the arbiter alone.
class member final : public arbiter_ports {
public:
    member(group& in, node_id id) : in_(in), id_(id) {}

    void broadcast(const message& what) override;
    void store(const ledger_state& state) override;
    void committed(const std::string& resource) override;
    void cluster_committed() override;
    void command(const std::string& resource, engine_command what) override;
    void answer(const std::string& resource, std::uint64_t request, fence_answer with) override;
    void keep_dropped(const std::string& resource, bool dropped) override;
    void fence(node_id node) override;
    void set_timer(instant when) override;
    instant now() const override;
    void problem(const std::string& what) override;

    void start();
    void stop(bool last_store_arrives);

    node_id id() const { return id_; }
    const ledger* running_ledger() const { return daemon != nullptr ? daemon->book() : book; }
    bool up() const { return running_ledger() != nullptr; }
    // A message that is not the arbiter's.
    void broadcast_other(std::any what);
    // After each event of a whole daemon: checks the records that are committed there.
    void check_commits();

    whole_daemon* daemon = nullptr;
    std::unique_ptr<arbiter> mind;
    ledger* book = nullptr;           // of it
    surroundings* around = nullptr;   // none: there is nothing
    std::optional<ledger_state> disk; // none: no file
    std::optional<ledger_state> storing;
    std::deque<std::variant<message, std::any>> outbox;
    std::size_t ring = 0;     // of which it has delivered
    std::size_t position = 0; // so many messages
    bool in_ring = false;
    bool paused = false;
    bool disk_hangs = false;
    unsigned part = 0; // of the network

private:
    group& in_;
    const node_id id_;
    std::map<std::string, version> checked_; // by check_commits()
};

class group {
public:
    group(std::uint64_t seed, node_id nodes);

    // One thing happens, of those that can. False: nothing can.
    bool step();
    // The same, but some nodes' messages, deliveries or disks are held up meanwhile.
    void run(std::size_t steps);
    // Until nothing happens any more.
    void settle();
    // The same, but no disk ends a store.
    void deliver_everything();
    void finish_store(node_id node);
    // Something can happen.
    bool has_work();

    // The parts of the network: nodes with the same number hear each other.
    void split(const std::map<node_id, unsigned>& parts);
    void heal() { split({}); }
    // These have not noticed yet what has become of the network: they keep their ring, in which
    // nothing is sent any more if somebody is missing.
    void unaware(const node_set& nodes);
    // Nothing that its daemon does happens meanwhile; the others notice nothing of that.
    void pause(node_id node, bool paused);
    void hang_disk(node_id node, bool hangs) {
        is_idle_ = false;
        at(node).disk_hangs = hangs;
    }
    void crash(node_id node, bool with_state = true);
    void start(node_id node);
    // Restarts all members with these daemons, in the order of their ids.
    void run_daemons(const std::vector<whole_daemon*>& all);

    member& at(node_id node) { return *members_.at(node - 1); }
    std::size_t pick(std::size_t count) { return random_() % count; }
    bool one_in(std::size_t count) { return pick(count) == 0; }
    std::size_t size() const { return members_.size(); }

    // All that is ever committed of a record is one history.
    void committed(member& by, const std::string& name, const record_head& record);
    void problem(member& by, const std::string& what);
    // The first thing that should not be.
    const std::string& fault() const { return fault_; }
    void forgive() { fault_.clear(); }
    std::size_t commits() const { return commits_; }

    // It is called for each message that is sent, and for each state that is stored.
    std::function<void(node_id, const_byte_span)> on_bytes;

private:
    struct sent {
        node_id from;
        const message* what; // in decoded_; null: `other` is sent
        std::any other{};
    };
    struct ring {
        node_set members;
        std::vector<sent> order; // nothing is added during a delivery
    };

    void reconfigure();
    void go_together(const std::vector<member*>& some);
    // Of the cluster's record, without a name, and of those of the resources.
    using heads = std::vector<std::pair<std::string, record_head>>;
    void note_heads(const ledger_state& before);
    void note_change(const std::string& name, const record_head& is);
    bool grew_from(const std::string& name, std::uint64_t lineage, std::uint64_t ancestor,
                   std::uint64_t steps) const;
    void deliver(member& to);
    void order(member& from);
    enum class kind : std::uint8_t { order, deliver, store };
    struct action {
        kind what;
        member* by;
        void run(group& in) const;
    };
    // Holds until the next call.
    std::vector<action>& possible();
    bool is_whole(std::size_t number) const;
    bool can_order(const member& from) const;
    bool can_deliver(const member& to) const;

    std::mt19937_64 random_;
    std::vector<std::unique_ptr<member>> members_;
    std::vector<ring> rings_;
    std::deque<message> decoded_;
    // Of each kind of message.
    std::array<std::pair<std::vector<std::byte>, const message*>, std::variant_size_v<message>>
        last_decoded_;
    std::optional<ledger_state> last_read_back_; // all members store the same
    node_set unaware_;
    bool is_idle_ = false; // has_work() has found nothing, and nothing has happened since
    std::vector<action> possible_;
    heads heads_before_; // the delivery that is under way
    // Of each record: what was committed, by counter; and what each history was made from.
    std::map<std::string, std::map<std::uint64_t, std::uint64_t>> committed_;
    std::map<std::string, std::map<std::uint64_t, std::uint64_t>> made_from_;
    std::string fault_;
    std::size_t commits_ = 0;

    friend class member;
};

} // namespace lockstep::arbiter::test
