#include "kernel/replica/core/scrub/job.hpp"

#include <bit>

#include <fmt/format.h>

#include "kernel/replica/core/helpers.hpp"
#include "kernel/replica/core/scrub/disk_access.hpp"
#include "kernel/replica/core/scrub/runner.hpp"

namespace lockstep::replica::scrub {

namespace {

constexpr unsigned silence_seconds_max = 10;
// A write that was admitted before the lock must not take it for a peer's write and yield to it.
// That write would keep its slot in the activity log, for which the lock may be waiting.
constexpr std::uint8_t lock_tag = 2;
constexpr int code_interrupted = 129;

std::uint64_t differences(const wire::scrub_reply& one, const wire::scrub_reply& other) {
    std::uint64_t blocks = 0;
    for (std::uint32_t block = 0; block < wire::scrub_blocks_max; ++block) {
        blocks |= std::uint64_t{one.hashes[block] != other.hashes[block]} << block;
    }
    return blocks;
}

std::uint64_t differences(const std::vector<wire::scrub_reply>& replies) {
    std::uint64_t blocks = 0;
    for (const wire::scrub_reply& each : replies) {
        blocks |= differences(each, replies.front());
    }
    return blocks;
}

} // namespace

job::job(volume& target, const task& what, on_scrubbed done)
    : target_(target), context_(target.context), left_(what),
      participants_(participants_of(target)),
      deadline_(context_.clock,
                [this] {
                    failure_ =
                        fmt::format("a disk did not answer within {} s", silence_seconds_max);
                }),
      done_(std::move(done)) {
    left_.start_sector -= left_.start_sector % 8;
    left_.stop_sector = std::min((std::min(left_.stop_sector, target.size_sectors) + 7) / 8 * 8,
                                 target.size_sectors);
    for (peer_volume* each : target.at) {
        if ((participants_.peers >> static_cast<unsigned>(each->peer.id) & 1U) != 0) {
            copies_.push_back(each);
        }
    }
    if (participants_.has_own_disk) {
        copies_.push_back(nullptr);
    }
    totals_.disks = static_cast<std::uint32_t>(copies_.size());
    for (chunk& each : chunks_) {
        each.replies.resize(copies_.size());
        each.lock.tag = lock_tag;
    }
    deadline_.arm(context_.now() + seconds(silence_seconds_max));
}

job::~job() {
    for (chunk& each : chunks_) {
        unlock(each);
    }
}

std::uint32_t job::node_id_of(std::size_t copy) const {
    const auto& ids = (copies_[copy] != nullptr ? copies_[copy] : copies_.front())->peer.node_ids;
    const pair_ids known = ids.value_or(pair_ids{0, 1});
    return copies_[copy] != nullptr ? known.peer : known.own;
}

void job::answered(const peer_volume* from, const wire::scrub_reply& reply, buffer_ref block) {
    const auto copy = static_cast<std::size_t>(std::ranges::find(copies_, from) - copies_.begin());
    const auto found =
        std::ranges::find(chunks_, reply.id, [](const chunk& each) { return each.range.id; });
    if (found == chunks_.end() || (found->awaited >> copy & 1U) == 0) {
        return;
    }
    found->awaited &= ~(std::uint64_t{1} << copy);
    deadline_.arm(context_.now() + seconds(silence_seconds_max));
    if (!reply.has_succeeded) {
        failure_ = from != nullptr ? "a peer's disk failed or changed its state"
                                   : "the local disk failed or changed its state";
    } else if (found->now == phase::fetching) {
        found->good_data = std::move(block);
    } else if (found->good_data) {
        ++totals_.repaired[node_id_of(copy)];
        found->replies[copy].hashes.at(found->block) = hash_of(found->good_data.bytes());
    } else {
        found->replies[copy] = reply;
    }
}

bool job::proceed() {
    if (participants_of(target_) != participants_) {
        failure_ = "a role, a disk or a connection changed";
    }
    bool is_busy = false;
    for (chunk& each : chunks_) {
        while (failure_.empty() && each.awaited == 0 && step(each)) {
        }
        is_busy |= each.now != phase::idle;
    }
    if (is_busy && failure_.empty()) {
        return true;
    }
    end();
    return false;
}

bool job::step(chunk& each) {
    const std::uint64_t sectors = each.range.bytes / 512;
    switch (each.now) {
    case phase::idle:
        return begin(each);
    case phase::hashing:
        each.now = phase::idle;
        if (differences(each.replies) != 0 ||
            std::ranges::any_of(each.replies, &wire::scrub_reply::has_marks)) {
            target_.in_flight.insert(each.lock, each.range.sector, sectors);
            each.now = phase::locking;
        }
        break;
    case phase::locking:
        if (target_.in_flight.first_overlap(each.range.sector, sectors) != &each.lock ||
            target_.in_flight.next_overlap(each.lock, each.range.sector, sectors) != nullptr) {
            return false;
        }
        each.now = phase::judging;
        hash_all(each, wire::scrub_op::hash_after_writes);
        break;
    case phase::judging:
        judge(each);
        break;
    case phase::fetching:
        overwrite_others(each);
        break;
    }
    return true;
}

bool job::begin(chunk& each) {
    if (left_.loser != task::side::neither && left_.start_sector < left_.stop_sector) {
        const std::uint64_t marked = copies_.front()->bits().find_next_set(left_.start_sector / 8);
        left_.start_sector = marked != bitmap::none ? marked * 8 : left_.stop_sector;
    }
    if (left_.start_sector >= left_.stop_sector) {
        return false;
    }
    const std::uint64_t sectors = std::min<std::uint64_t>(left_.stop_sector - left_.start_sector,
                                                          wire::scrub_bytes_max / 512);
    each.range = {++context_.arrivals, left_.start_sector,
                  static_cast<std::uint32_t>(sectors * 512)};
    each.block = 0;
    each.now = phase::hashing;
    left_.start_sector += sectors;
    hash_all(each, wire::scrub_op::hash);
    return true;
}

void job::ask(std::size_t copy, const wire::scrub_request& what) {
    if (peer_volume* const there = copies_[copy]) {
        there->peer.link.send(channel::data, target_.number, wire::command::scrub_request, what);
    } else {
        serve(*copies_.front(), peer_request::kind::own_scrub, what);
    }
}

void job::hash_all(chunk& each, std::uint8_t op) {
    each.range.op = op;
    each.awaited = (std::uint64_t{1} << copies_.size()) - 1;
    for (std::size_t copy = 0; copy < copies_.size(); ++copy) {
        ask(copy, each.range);
    }
}

std::optional<std::size_t> job::good_copy(const chunk& each) const {
    if (left_.loser != task::side::neither) {
        return left_.loser == task::side::own ? 0 : 1;
    }
    const auto hash = [&each](const wire::scrub_reply& reply) {
        return reply.hashes.at(each.block);
    };
    for (std::size_t copy = 0; copy < copies_.size(); ++copy) {
        if (2 * std::ranges::count(each.replies, hash(each.replies[copy]), hash) >
            std::ssize(copies_)) {
            return copy;
        }
    }
    return std::nullopt;
}

void job::judge(chunk& each) {
    each.good_data.reset();
    const std::uint64_t differing = differences(each.replies);
    for (; each.block * wire::scrub_block_bytes < each.range.bytes; ++each.block) {
        if (const auto good =
                (differing >> each.block & 1U) != 0 ? good_copy(each) : std::nullopt) {
            const std::uint32_t offset = each.block * wire::scrub_block_bytes;
            each.now = phase::fetching;
            each.awaited = std::uint64_t{1} << *good;
            ask(*good, {each.range.id, each.range.sector + offset / 512,
                        std::min(wire::scrub_block_bytes, each.range.bytes - offset),
                        wire::scrub_op::fetch});
            return;
        }
    }
    record_result(each);
    unlock(each);
    each.now = phase::idle;
}

void job::overwrite_others(chunk& each) {
    const std::uint64_t good = each.replies[good_copy(each).value_or(0)].hashes.at(each.block);
    const wire::data_header head{.sector = each.range.sector + std::uint64_t{each.block} * 8,
                                 .block_id = each.range.id,
                                 .flags = wire::data_flag::fua};
    if (!each.good_data || each.good_data.size() > wire::scrub_block_bytes ||
        hash_of(each.good_data.bytes()) != good) {
        failure_ = fmt::format("two reads of sector {} from one disk returned different data",
                               head.sector);
        return;
    }
    each.now = phase::judging;
    for (std::size_t copy = 0; copy < copies_.size(); ++copy) {
        if (each.replies[copy].hashes.at(each.block) == good) {
            continue;
        }
        each.awaited |= std::uint64_t{1} << copy;
        if (peer_volume* const there = copies_[copy]) {
            context_.log(log_level::warning, *there,
                         fmt::format("Repairing sector {} on the peer's disk", head.sector));
            send_block(*there, head, each.good_data);
        } else {
            context_.log(log_level::warning, target_,
                         fmt::format("Repairing sector {} on the local disk", head.sector));
            repair(*copies_.front(), peer_request::kind::own_scrub, head, each.good_data);
        }
    }
}

void job::record_result(const chunk& each) {
    if (const std::uint64_t differing = differences(each.replies); differing != 0) {
        totals_.differing += static_cast<unsigned>(std::popcount(differing));
        context_.log(
            log_level::error, target_,
            fmt::format(
                "Scrub: {} block(s) from sector {} on differ, and no majority of the disks agrees",
                std::popcount(differing),
                each.range.sector + 8ULL * static_cast<unsigned>(std::countr_zero(differing))));
    }
    wire::scrub_request result = each.range;
    result.op = wire::scrub_op::record;
    for (std::size_t copy = 0; copy < copies_.size(); ++copy) {
        for (std::size_t other = 0; other < copies_.size(); ++other) {
            result.node_id = static_cast<std::uint8_t>(node_id_of(other));
            result.differing = differences(each.replies[copy], each.replies[other]);
            if (other != copy && (result.differing != 0 || each.replies[copy].has_marks)) {
                ask(copy, result);
            }
        }
    }
}

void job::unlock(chunk& each) {
    if (each.lock.linked()) {
        target_.in_flight.erase(each.lock);
        target_.retry_overlaps = true;
    }
}

void job::end() {
    if (totals_.differing != 0) {
        context_.scrubs.helpers.call_for_peer("out-of-sync", *copies_.front(), {});
    }
    const outcome result =
        failure_.empty() ? outcome{}
                         : refused(code_interrupted, "the comparison was interrupted: " + failure_,
                                   "check drbdadm status, and repeat the command");
    context_.defer([done = std::move(done_), result, found = totals_] { done(result, found); });
}

} // namespace lockstep::replica::scrub
