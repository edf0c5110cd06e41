#include "kernel/replica/core/application/write_back.hpp"

#include <algorithm>

#include "kernel/base/marker.hpp"
#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

bool write_back::may_report(const app_request& write) {
    const volume& target = *write.target;
    bool awaits_peer = false;
    for (const peer* each : target.context.peers) {
        if (write.at[each->id].is_awaited(write.op)) {
            if (!each->net.write_back || each->net.protocol != options::protocol::c ||
                each->net.allow_two_primaries) {
                return false;
            }
            awaits_peer = true;
        }
    }
    return awaits_peer && write.op == io_request::operation::write && !write.fua &&
           write.parent != nullptr && write.parent->sink == nullptr && !write.is_void &&
           target.counts_here() && !target.context.plane->writes.is_halted(target) &&
           !target.context.fails_all(target);
}

void write_back::report(app_request& write) {
    write.early.number = ++reports_;
    open_.push_back(write);
    ranges_.insert(write.early.range, write.sector, write.sectors());
}

void write_back::ended(app_request& write, int error) {
    volume& target = *write.target;
    open_.remove(write);
    ranges_.erase(write.early.range);
    rewrites_ += write.early.is_repeated ? 1 : 0;
    target.retry_data |= !target.waiting_data.empty();
    if (error != 0 && !has_failed_ && target.context.common.role == role::primary) {
        marker("reported-write-fails");
        has_failed_ = true;
        target.retry_pump = true;
        target.context.log(log_level::error, target,
                           "a write that was reported early (write-back) has failed, so all I/O "
                           "fails until this node is demoted");
        target.context.world.changed();
    }
}

bool write_back::has_open_write_before(const app_request& flush) const {
    return !open_.empty() && open_.front()->early.number <= flush.early.number;
}

bool write_back::holds(app_request& request) {
    early_report& its = request.early;
    if (request.op == io_request::operation::flush) {
        its.number = its.is_repeated ? its.number : reports_;
        its.rewrites = rewrites_;
        return its.is_repeated && has_open_write_before(request);
    }
    if (its.range.linked()) {
        marker("reported-write-begins-again");
        its.is_repeated = true;
        return false;
    }
    return !open_.empty() && request.size != 0 && !request.parent->is_direct &&
           ranges_.overlaps(request.sector, request.sectors());
}

bool write_back::must_repeat(app_request& flush) const {
    const bool must = has_open_write_before(flush) || flush.early.rewrites != rewrites_;
    marker("flush-repeated-behind-reported-write", must);
    flush.early.is_repeated |= must;
    return must;
}

} // namespace lockstep::replica
