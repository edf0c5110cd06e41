// Turns a sequence of snapshots into events: what exists, was created, has changed, was destroyed.
// Source of objects and keys: see protocol/event.hpp.
#pragma once

#include <cstdint>
#include <vector>

#include "kernel/control/protocol/event.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::control {

// Most fields are statistics, which only those need who print them.
enum class with_statistics : bool { no, yes };

// All objects of a snapshot as `exists` events, without the final "exists -": resource,
// connection, devices, peer devices. Without addresses the connection has no name.
std::vector<event> describe(const snapshot& from, std::int64_t time_us,
                            with_statistics wanted = with_statistics::yes);

class event_stream {
public:
    explicit event_stream(with_statistics wanted = with_statistics::yes) : wanted_(wanted) {}

    // Forgets what was; the next step() compares with `now`.
    void start(const snapshot& now);
    // What happened since the last start() or step(). Statistics alone are no event, progress only
    // from one full percent to the next.
    std::vector<event> step(const snapshot& now, std::int64_t time_us);
    // A resync or a verify ran in the last snapshot.
    bool has_progress() const { return has_progress_; }

private:
    with_statistics wanted_;
    std::vector<event> known_; // each object, as it was reported last
    bool has_progress_ = false;
};

// Says in an event which peer it is about.
void name_peer(event& in, const connection_snapshot& from);

// The event for the start of a handler. DRBD's handlers get DRBD's fields. fence-disk also gets
// the number that the handler has as LOCKSTEP_CALL, so that a reader can place its question.
std::vector<event_field> helper_call_fields(std::string_view name, std::uint64_t number);

// For a reader that has missed that event: adds to the last event of describe() the number of the
// last call about a peer's disk that was not UpToDate. 0: there was none.
std::vector<event> with_disk_call(std::vector<event> existing, std::uint64_t number);

} // namespace lockstep::control
