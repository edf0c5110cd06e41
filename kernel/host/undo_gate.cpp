#include "kernel/host/undo_gate.hpp"

#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "kernel/format/undo_file.hpp"
#include "kernel/replica/core/disk/bitmap.hpp"

namespace lockstep::host {

namespace {

constexpr instant undo_reply_max = 5 * second;
constexpr instant rollback_reply_max = 30 * second;
constexpr instant rollback_load_max = 300 * second; // for the largest file
constexpr instant undo_lifetime = second * 24 * 3600;

block_range range_of(const replica::disk_request& request) {
    return {request.offset / format::undo_block_bytes,
            (request.offset + request.size + format::undo_block_bytes - 1) /
                format::undo_block_bytes};
}

// An older keeper refuses the other names, instead of replacing the file of a rollback point.
const char* server_for(undo_purpose purpose) {
    return purpose == undo_purpose::repair     ? "undo-server"
           : purpose == undo_purpose::snapshot ? "snapshot-server"
                                               : "rollback-server";
}

std::vector<block_range> ranges_of(const replica::bitmap& marked, std::uint64_t blocks_max) {
    std::vector<block_range> ranges;
    for (std::uint64_t first = marked.find_next_set(0); first < marked.bits() && blocks_max > 0;) {
        const std::uint64_t end =
            std::min({marked.find_next_clear(first), marked.bits(), first + blocks_max});
        ranges.push_back({first, end});
        blocks_max -= end - first;
        first = marked.find_next_set(end);
    }
    return ranges;
}

} // namespace

undo_gate::undo_gate(parts use, const plan& what, const replica::bitmap& changed)
    : use_(std::move(use)), path_(what.path), claim_(format::undo_claim(what.id)),
      ends_at_(what.purpose == undo_purpose::repair ? use_.loop.now() + undo_lifetime : never),
      purpose_(what.purpose) {
    const auto started = start_server(what, changed);
    if (purpose_ == undo_purpose::snapshot) {
        saved_.emplace((what.device_bytes + format::undo_block_bytes - 1) /
                       format::undo_block_bytes);
        if (!use_.claims.take(claim_, 0)) {
            ::shutdown(socket_.get(), SHUT_RDWR);
        }
    }
    if (purpose_ != undo_purpose::repair) {
        // An empty range makes the server open its file. A server that is not there sends no reply.
        const block_range none;
        ::send(socket_.get(), &none, sizeof none, MSG_DONTWAIT | MSG_NOSIGNAL);
        const bool is_new = purpose_ != undo_purpose::resumed_rollback;
        state_ = is_new ? state::creating : state::saving;
        await_reply(is_new ? undo_reply_max : rollback_load_max);
    } else if (const auto claimed =
                   started.and_then([this] { return use_.claims.take(claim_, 0); })) {
        state_ = state::saving;
    } else {
        use_.warn("The discarded blocks are not saved to " + path_ + ": " + claimed.error().text());
    }
}

undo_gate::~undo_gate() {
    use_.loop.clear_timer(deadline_);
}

result<> undo_gate::start_server(const plan& what, const replica::bitmap& changed) {
    const std::vector<block_range> ranges = ranges_of(changed, what.blocks_max);
    const std::size_t bytes = std::span(ranges).size_bytes();
    const owned_fd list(::memfd_create("changed", MFD_CLOEXEC));
    std::array<int, 2> ends{};
    if (::write(list.get(), ranges.data(), bytes) != static_cast<ssize_t>(bytes) ||
        ::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends.data()) != 0) {
        return fail_errno(errno, "the undo server cannot be started");
    }
    socket_.reset(ends[0]);
    const owned_fd theirs(ends[1]);
    use_.companion.call({server_for(what.purpose),
                         {what.path, std::to_string(what.id), std::to_string(what.device_bytes),
                          std::to_string(what.blocks_max), std::to_string(changed.weight()),
                          std::to_string(static_cast<int>(what.purpose))},
                         {what.disk, theirs.get(), list.get()}},
                        [](const keeper_answer&) {});
    return {};
}

void undo_gate::submit(replica::disk_request& request) {
    using operation = replica::disk_request::operation;
    if (state_ == state::stopped || request.op == operation::read ||
        request.op == operation::flush) {
        use_.pass(request);
        return;
    }
    // After a shrink, internal metadata lie within a snapshot.
    if (saved_ && saved_->has_all(range_of(request))) {
        use_.pass(request);
        return;
    }
    if (!saved_ && request.device == replica::backing::metadata) {
        state_ == state::creating ? metadata_.push(request) : use_.pass(request);
        return;
    }
    queued_.push(request);
    if (state_ == state::saving && is_idle()) {
        send_batch();
    }
}

void undo_gate::send_batch() {
    for (batch_size_ = 0; batch_size_ < batch_.size() && queued_.first != nullptr;) {
        replica::disk_request& each = *queued_.pop();
        batch_.at(batch_size_++) =
            saved_ ? saved_->with_read_ahead(range_of(each)) : range_of(each);
        sent_.push(each);
    }
    if (use_.loop.now() > ends_at_) {
        stop();
        return;
    }
    if (::send(socket_.get(), batch_.data(), batch_size_ * sizeof(block_range),
               MSG_DONTWAIT | MSG_NOSIGNAL) < 0) {
        ::shutdown(socket_.get(), SHUT_RDWR); // the wait for the reply ends at once
    }
    await_reply(purpose_ == undo_purpose::repair || saved_ ? undo_reply_max : rollback_reply_max);
}

void undo_gate::await_reply(instant limit) {
    use_.loop.recv(reply_, socket_.get(), &answer_, sizeof answer_);
    use_.loop.set_timer(deadline_, use_.loop.now() + limit);
}

// A reader must not see a block before an earlier write to it, and again after that write.
void undo_gate::await_drain() {
    if (use_.is_drained()) {
        go_on();
        use_.ready();
    } else if (use_.loop.now() > ends_at_) {
        abandon("the disk has not completed its writes within 5 s");
    } else {
        use_.loop.set_timer(deadline_, use_.loop.now() + millisecond);
    }
}

void undo_gate::go_on() {
    state_ = state::saving;
    ends_at_ = saved_ ? never : ends_at_;
    for (std::size_t at = 0; saved_ && at < batch_size_; ++at) {
        saved_->add(batch_.at(at));
    }
    pass_all(sent_);
    if (queued_.first != nullptr) {
        send_batch();
    }
}

void undo_gate::abandon(const std::string& why) {
    if (state_ != state::stopped) {
        stop();
        use_.warn(why);
    }
}

void undo_gate::give_up(const std::string& why) {
    if (saved_) {
        abandon(why);
        return;
    }
    state_ = state::failed;
    use_.warn("This disk cannot be rolled back, and is unusable until its resync ends: " + why);
    pass_all(metadata_);
    use_.failed(); // the owner may stop the gate
}

void undo_gate::replied(completion& self, int bytes) {
    undo_gate& gate = static_cast<event<completion>&>(self).gate;
    gate.use_.loop.clear_timer(gate.deadline_);
    if (gate.state_ == state::failed || gate.state_ == state::stopped) {
        return;
    }
    if (gate.purpose_ != undo_purpose::repair &&
        (bytes <= 0 || gate.answer_ != undo_reply::all_saved)) {
        const std::string excess = gate.saved_
                                       ? "its room is used up: more was overwritten than --room"
                                       : "the resync overwrites more than --undo-size";
        gate.give_up(bytes <= 0 ? gate.path_ + " cannot be written"
                                : excess + ", or than half of the free space for " + gate.path_);
        return;
    }
    if (bytes <= 0) {
        gate.stop();
        return;
    }
    if (gate.saved_ && gate.state_ == state::creating) {
        gate.state_ = state::draining;
        gate.ends_at_ = gate.use_.loop.now() + undo_reply_max;
        gate.await_drain();
        return;
    }
    gate.pass_all(gate.metadata_);
    if (gate.answer_ != undo_reply::all_saved && gate.use_.claims.descriptor(gate.claim_) >= 0) {
        gate.use_.claims.release(gate.claim_);
        gate.use_.warn(gate.path_ + " has no room for all overwritten blocks, so lockstep "
                                    "divergence can show the discarded side only with --partial");
    }
    gate.go_on();
}

void undo_gate::expired(timer& self) {
    undo_gate& gate = static_cast<event<timer>&>(self).gate;
    if (gate.state_ == state::draining) {
        gate.await_drain();
        return;
    }
    if (gate.purpose_ != undo_purpose::repair) {
        gate.give_up("the file system of " + gate.path_ + " does not answer");
        return;
    }
    gate.use_.warn("Stopped saving blocks to " + gate.path_ + ": a write has waited 5 s for it");
    gate.stop();
}

void undo_gate::remove_file_and_stop() {
    ::send(socket_.get(), &undo_removal, sizeof undo_removal, MSG_DONTWAIT | MSG_NOSIGNAL);
    stop();
}

void undo_gate::fail_and_stop(const std::function<void(replica::disk_request&)>& fail) {
    use_.pass = fail;
    stop();
}

void undo_gate::stop() {
    state_ = state::stopped;
    use_.claims.release(claim_); // before any unsaved block is overwritten
    use_.loop.clear_timer(deadline_);
    ::shutdown(socket_.get(), SHUT_RDWR); // ends the server, and our wait for it
    pass_all(metadata_);
    pass_all(sent_);
    pass_all(queued_);
}

void undo_gate::pass_all(request_line& line) {
    while (line.first != nullptr) {
        use_.pass(*line.pop());
    }
}

} // namespace lockstep::host
