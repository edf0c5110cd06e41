#include "network.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>

#include "node.hpp"
#include "trace_digest.hpp"

namespace lockstep::simulation {

void network::open(unsigned side) {
    open_[side] = true;
    try_connect();
}

void network::try_connect() {
    if (connecting_) {
        return;
    }
    connecting_ = true;
    const instant delay = random_.between(1'000'000, 300'000'000);
    events_.after(delay, [this] {
        connecting_ = false;
        if (!open_[0] || !open_[1]) {
            return; // open() comes back
        }
        if (of_[0] != nullptr || of_[1] != nullptr || faults.cut || faults.cut_from[0] ||
            faults.cut_from[1]) {
            try_connect();
            return;
        }
        made_.push_back(std::make_unique<connection>());
        connection* const made = made_.back().get();
        current_ = made;
        of_ = {made, made};
        const unsigned resolver = static_cast<unsigned>(random_.below(2));
        for (unsigned side = 0; side < 2; ++side) {
            events_.after(random_.below(2'000'000),
                          [this, made, side, resolver] { establish(*made, side, resolver); });
        }
    });
}

void network::establish(connection& link, unsigned side, unsigned resolver) {
    if (!link.held[side] || nodes_[side] == nullptr ||
        put_off(side, [this, &link, side, resolver] { establish(link, side, resolver); })) {
        return;
    }
    link.established[side] = true;
    nodes_[side]->link_established(side == resolver, ids_[side]);
    schedule_deliver(link, side, 0);
    schedule_deliver(link, side, 1);
}

template <class Action>
bool network::put_off(unsigned side, Action&& action) {
    return nodes_[side] != nullptr && nodes_[side]->put_off(std::forward<Action>(action));
}

void network::let_go(connection& link, unsigned side) {
    link.held[side] = false;
    if (of_[side] == &link) {
        of_[side] = nullptr;
    }
    if (current_ == &link) {
        current_ = nullptr;
    }
}

void network::close(unsigned side) {
    open_[side] = false;
    connection* const link = of_[side];
    if (link == nullptr) {
        return;
    }
    let_go(*link, side);
    const unsigned other = 1 - side;
    if (vanishes(side)) {
        return; // the other end finds out by itself
    }
    // What was sent before arrives first, except for the backlog of a slow link.
    instant last = events_.now() + faults.delay_min;
    for (const stream& each :
         std::span(link->from[side]).subspan(faults.data_bytes_per_second != 0 ? 1 : 0)) {
        last = std::max(last, each.last_arrival);
    }
    events_.at(last + random_.below(1'000'000), [this, link, other] { end_for(*link, other, 0); });
}

void network::end_for(connection& link, unsigned side, int error) {
    if (!link.held[side] ||
        put_off(side, [this, &link, side, error] { end_for(link, side, error); })) {
        return;
    }
    if (!link.established[side]) {
        // Failed before it was reported: the host tries again by itself.
        let_go(link, side);
        try_connect();
        return;
    }
    const channel which = random_.percent(50) ? channel::data : channel::meta;
    let_go(link, side);
    open_[side] = false;
    nodes_[side]->link_lost(which, error, ids_[side]);
}

void network::crash(unsigned side, bool noticed) {
    open_[side] = false;
    nodes_[side] = nullptr;
    connection* const link = of_[side];
    if (link == nullptr) {
        return;
    }
    let_go(*link, side);
    if (noticed) {
        events_.after(random_.below(5'000'000),
                      [this, link, side] { end_for(*link, 1 - side, ECONNRESET); });
    }
}

void network::break_connection() {
    connection* const link = current_;
    if (link == nullptr) {
        return;
    }
    for (unsigned side = 0; side < 2; ++side) {
        events_.after(random_.below(5'000'000),
                      [this, link, side] { end_for(*link, side, ECONNRESET); });
    }
}

void network::hold_up_one_channel(random_source& choices) {
    auto& sides = choices.percent(50) ? faults.data_cut_from : faults.meta_cut_from;
    bool& is_cut = sides.at(choices.below(2));
    is_cut = true;
    events_.after(choices.below(200'000'000), [&is_cut] { is_cut = false; });
}

std::uint64_t network::buffered_bytes(unsigned side) const {
    return of_[side] != nullptr && faults.data_bytes_per_second != 0
               ? of_[side]->from[side][0].on_the_way_bytes
               : 0;
}

void network::want_send(unsigned side, channel which) {
    connection* const link = of_[side];
    const auto index = static_cast<std::size_t>(which);
    if (link == nullptr || link->from[side][index].pump_due) {
        return;
    }
    link->from[side][index].pump_due = true;
    events_.after(random_.below(20'000), [this, link, side, index] {
        link->from[side][index].pump_due = false;
        pump(*link, side, index);
    });
}

void network::pump(connection& link, unsigned side, std::size_t which) {
    if (!link.held[side] || nodes_[side] == nullptr ||
        put_off(side, [this, &link, side, which] { pump(link, side, which); })) {
        return;
    }
    stream& out = link.from[side][which];
    const std::size_t used = out.on_the_way_bytes + out.arrived.size() - out.taken;
    if (used >= faults.window_bytes) {
        return; // deliver() comes back when there is room
    }
    std::size_t room = faults.window_bytes - used;
    if (random_.percent(20) && faults.cuts_anywhere) {
        room = std::min<std::size_t>(room, random_.between(1, 5000));
    }
    std::array<replica::output_segment, 16> segments;
    const std::size_t count =
        nodes_[side]->peer(ids_[side]).gather(static_cast<channel>(which), segments);
    std::size_t size = 0;
    for (std::size_t index = 0; index < count; ++index) {
        size = std::min(size + segments[index].size, room);
    }
    if (size == 0) {
        return;
    }
    std::vector<std::byte> bytes;
    bytes.reserve(std::bit_ceil(size)); // few sizes: it gets the memory that was used last
    for (std::size_t index = 0; bytes.size() < size; ++index) {
        const std::size_t part = std::min(segments[index].size, size - bytes.size());
        bytes.insert(bytes.end(), segments[index].bytes, segments[index].bytes + part);
    }
    if (which == 0) {
        speak_dialect(out.sent, bytes);
    }
    trace({events_.now(), side, which}, bytes);
    out.sent += size;
    if (tamper) {
        tamper(side, static_cast<channel>(which), bytes);
    }
    out.on_the_way_bytes += bytes.size();
    out.on_the_way.push_back(std::move(bytes));
    const std::uint64_t rate = which == 0 ? faults.data_bytes_per_second : 0;
    const instant delay = faults.delay_min + random_.below(faults.delay_max + 1);
    const instant when = std::max(out.last_arrival, events_.now() + delay) +
                         (rate != 0 ? size * 1'000'000'000 / rate : 0);
    out.last_arrival = when;
    events_.at(when, [this, &link, side, which] { arrive(link, side, which); });
    nodes_[side]->sent(static_cast<channel>(which), size, ids_[side]);
    if (of_[side] == &link) {
        want_send(side, static_cast<channel>(which));
    }
}

// The first packet of the data channel is CONNECTION_FEATURES under a header of 8 bytes: lowest
// version, features, highest version, node ids. A Lockstep node has its mark in the bytes 48 to 55,
// and, where it offers no node ids, in 16 to 23.
void network::speak_dialect(std::uint64_t position, std::vector<std::byte>& bytes) const {
    constexpr std::uint64_t header = 8;
    std::array<std::byte, 56> wanted{};
    if (position >= header + wanted.size()) {
        return;
    }
    store_big(wanted.data() + 4, dialect.features);
    store_big(wanted.data() + 8, dialect.version_max);
    for (std::uint64_t at = header + 4; at < header + wanted.size(); ++at) {
        const bool in_words = at < header + 12;
        const bool in_mark = at >= header + 20 && !dialect.marked;
        if ((in_words || in_mark) && at >= position && at - position < bytes.size()) {
            bytes[at - position] = wanted[at - header];
        }
    }
}

void network::arrive(connection& link, unsigned side, std::size_t which) {
    stream& out = link.from[side][which];
    if (!link.held[1 - side]) {
        return;
    }
    if (vanishes(side) || (which == 0 ? faults.data_cut_from : faults.meta_cut_from)[side]) {
        // Sent again later. Whichever event finds the way open takes the oldest bytes.
        const instant again = events_.now() + random_.between(20'000'000, 200'000'000);
        out.last_arrival = std::max(out.last_arrival, again);
        events_.at(again, [this, &link, side, which] { arrive(link, side, which); });
        return;
    }
    std::vector<std::byte> bytes = std::move(out.on_the_way.front());
    out.on_the_way.pop_front();
    out.on_the_way_bytes -= bytes.size();
    if (out.arrived.empty()) {
        out.arrived = std::move(bytes);
    } else {
        out.arrived.insert(out.arrived.end(), bytes.begin(), bytes.end());
    }
    deliver(link, 1 - side, which);
}

void network::want_receive(unsigned side, channel which) {
    connection* const link = of_[side];
    if (link == nullptr) {
        return;
    }
    const auto index = static_cast<std::size_t>(which);
    link->from[1 - side][index].stalled = false;
    schedule_deliver(*link, side, index);
}

void network::schedule_deliver(connection& link, unsigned to, std::size_t which) {
    stream& in = link.from[1 - to][which];
    if (in.deliver_due) {
        return;
    }
    in.deliver_due = true;
    events_.after(random_.below(20'000), [this, &link, to, which] {
        link.from[1 - to][which].deliver_due = false;
        deliver(link, to, which);
    });
}

void network::deliver(connection& link, unsigned to, std::size_t which) {
    stream& in = link.from[1 - to][which];
    const std::size_t waiting = in.arrived.size() - in.taken;
    if (!link.held[to] || nodes_[to] == nullptr || !link.established[to] || in.stalled ||
        waiting == 0 || put_off(to, [this, &link, to, which] { deliver(link, to, which); })) {
        return;
    }
    std::size_t part = waiting;
    if (random_.percent(10)) {
        part = random_.between(1, part);
    }
    const channel name = static_cast<channel>(which);
    const const_byte_span offered(in.arrived.data() + in.taken, part);
    const byte_span target = nodes_[to]->peer(ids_[to]).receive_target(name);
    std::size_t taken = 0;
    if (!target.empty() && random_.percent(50)) {
        taken = std::min(part, target.size());
        std::copy_n(offered.begin(), taken, target.begin());
        nodes_[to]->received_in_place(name, taken, ids_[to]);
    } else {
        in.stalled = true; // unless it takes all; want_receive() may come meanwhile
        taken = nodes_[to]->receive(name, offered, ids_[to]);
        if (taken == part) {
            in.stalled = false;
        }
    }
    in.taken += taken;
    if (in.taken == in.arrived.size()) {
        in.arrived = std::vector<std::byte>();
        in.taken = 0;
    }
    if (!link.held[to]) {
        return;
    }
    if (in.taken < in.arrived.size() && !in.stalled) {
        schedule_deliver(link, to, which);
    }
    // The window has room again.
    if (taken > 0 && link.held[1 - to] && of_[1 - to] == &link) {
        want_send(1 - to, name);
    }
}

} // namespace lockstep::simulation
