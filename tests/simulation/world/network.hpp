// The network between two nodes: connections of two channels with a byte stream in each direction.
// Bytes are delayed, arrive in pieces, get stuck in a full window, vanish silently (a cable pulled,
// a firewall) or are lost with their connection.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "event_queue.hpp"
#include "kernel/replica/api/ports.hpp"
#include "random.hpp"

namespace lockstep::simulation {

class node;
using replica::channel;

struct network_faults {
    // No new connection can be made, and nothing arrives over an old one. If the cut ends before
    // the nodes have lost patience, what was sent arrives after all, as with TCP.
    bool cut = false;
    // Nothing that this node sends arrives.
    std::array<bool, 2> cut_from{};
    // The same for the data channel alone: answers overtake it.
    std::array<bool, 2> data_cut_from{};
    // And for the answers alone.
    std::array<bool, 2> meta_cut_from{};
    instant delay_max = 200'000;
    // A long link. Its data channel carries so many bytes a second, and the rest of the window
    // waits in the sender's buffer; 0: no limit.
    instant delay_min = 0;
    std::uint64_t data_bytes_per_second = 0;
    bool cuts_anywhere = true; // packets arrive in parts, too
    std::size_t window_bytes = 256 * 1024;
};

// What an older peer would offer: the lesser of the two counts. CONNECTION_FEATURES is rewritten on
// its way.
struct network_dialect {
    std::uint32_t version_max = 101;
    std::uint32_t features = 15;
    bool marked = true; // as a Lockstep node

    bool is_numbered() const { return version_max >= 118 && !marked; }
};

class network {
public:
    network(event_queue& events, random_source& random) : events_(events), random_(random) {}
    virtual ~network() = default;
    network(const network&) = delete;
    network& operator=(const network&) = delete;

    network_faults faults;
    network_dialect dialect;
    std::array<std::uint64_t, 2> send_buffers{}; // as each side has last asked for
    // May change what a side sends, before it arrives.
    std::function<void(unsigned from, channel which, std::vector<std::byte>& bytes)> tamper;
    // `other`: what that node calls the one at the other side.
    void attach(unsigned side, node* who, replica::peer_id other = replica::only_peer) {
        nodes_[side] = who;
        ids_[side] = other;
    }

    // ports::open_link() and the like, of one side.
    virtual void open(unsigned side);
    virtual void close(unsigned side);
    virtual void want_send(unsigned side, channel which);
    virtual void want_receive(unsigned side, channel which);
    // The machine is gone; the peer hears nothing of it unless `noticed`.
    virtual void crash(unsigned side, bool noticed);

    // Both ends hear of an error, sooner or later.
    void break_connection();
    // One direction of one socket stands still for a moment, as after a lost segment.
    void hold_up_one_channel(random_source& choices);
    std::uint64_t buffered_bytes(unsigned side) const;
    bool connected() const { return current_ != nullptr; }

protected:
    node* of_side(unsigned side) const { return nodes_[side]; }
    replica::peer_id peer_of_side(unsigned side) const { return ids_[side]; }

private:
    struct stream {
        std::vector<std::byte> arrived; // at the receiver
        std::size_t taken = 0;          // of these
        std::uint64_t sent = 0;         // since the beginning
        std::deque<std::vector<std::byte>> on_the_way;
        std::size_t on_the_way_bytes = 0;
        instant last_arrival = 0;
        bool pump_due = false;
        bool stalled = false; // the receiver wants no more at the moment
        bool deliver_due = false;
        bool fin_seen = false;
    };
    struct connection {
        std::array<std::array<stream, 2>, 2> from; // [sending side][channel]
        std::array<bool, 2> held{true, true};      // the side has not closed it
        std::array<bool, 2> established{};
    };

    void try_connect();
    void establish(connection& link, unsigned side, unsigned resolver);
    // What a node that stands still is to hear, it hears later.
    template <class Action>
    bool put_off(unsigned side, Action&& action);
    void pump(connection& link, unsigned side, std::size_t which);
    void speak_dialect(std::uint64_t position, std::vector<std::byte>& bytes) const;
    void arrive(connection& link, unsigned side, std::size_t which);
    void deliver(connection& link, unsigned to, std::size_t which);
    void end_for(connection& link, unsigned side, int error);
    void let_go(connection& link, unsigned side);
    bool vanishes(unsigned side) const { return faults.cut || faults.cut_from[side]; }
    void schedule_deliver(connection& link, unsigned to, std::size_t which);

    event_queue& events_;
    random_source& random_;
    std::array<node*, 2> nodes_{};
    std::array<replica::peer_id, 2> ids_{};
    std::array<bool, 2> open_{};
    std::vector<std::unique_ptr<connection>> made_; // a history has a few
    std::array<connection*, 2> of_{};               // what each side holds
    connection* current_ = nullptr;
    bool connecting_ = false;
};

} // namespace lockstep::simulation
