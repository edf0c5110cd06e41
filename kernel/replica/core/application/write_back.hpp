// The option write-back: a plain write is reported to the application when the local disk has it.
//
// Only the report is early. The write keeps its data and goes on as under protocol C, so the
// control planes know nothing of this. These rules give the application a disk with a volatile
// cache:
//
//   - A request that overlaps a reported write waits until that write is complete.
//   - A flush ends only after all writes that were reported before it began. If one of them was
//     not complete, or had to be written again, the flush is repeated behind it.
//   - If a reported write fails, all requests fail until the node is demoted.
#pragma once

#include <cstdint>

#include "kernel/replica/containers/interval_set.hpp"
#include "kernel/replica/containers/intrusive_list.hpp"
#include "kernel/replica/core/request.hpp"

namespace lockstep::replica {

class write_back {
public:
    // The local disk has just written it, and the application may hear that now.
    static bool may_report(const app_request& write);
    void report(app_request& write);
    // A reported write is complete, or has failed.
    void ended(app_request& write, int error);

    // It is called each time that a request begins. True: it has to wait for a reported write.
    bool holds(app_request& request);
    bool must_repeat(app_request& flush) const;

    bool has_open_writes() const { return !open_.empty(); }
    bool has_failed() const { return has_failed_; }
    void role_ended() { has_failed_ = false; }

private:
    bool has_open_write_before(const app_request& flush) const;

    intrusive_list<app_request, in_write_back> open_; // in the order of their reports
    interval_set ranges_;                             // of these
    std::uint64_t reports_ = 0;
    std::uint64_t rewrites_ = 0; // reported writes that were complete only at a later attempt
    bool has_failed_ = false;
};

} // namespace lockstep::replica
