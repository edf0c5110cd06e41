#include "kernel/replica/pair/resize_commit.hpp"

#include <bit>
#include <utility>

#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

// The vote of a node without a disk: the largest device that DRBD 9 has, 1 PiB.
static constexpr std::uint64_t no_limit = std::uint64_t{1} << 41U;

resize_commit::resize_commit(peer& with) : peer_(with), all_(with.all) {}

void resize_commit::link_lost() {
    agreed_.reset();
    if (asking_) {
        std::exchange(asking_, nullptr)(false);
    }
}

// Of the part that is new: the Primary with the lowest id, or else who has asked.
bool resize_commit::is_source(wire::node_mask primaries, bool is_initiator) const {
    return primaries == 0 ? is_initiator
                          : std::cmp_equal(std::countr_zero(primaries), peer_.node_ids->own);
}

void resize_commit::ask(volume_number about, std::uint64_t sectors, std::uint16_t flags,
                        const std::function<void(bool)>& then) {
    const auto again = [=, this] { ask(about, sectors, flags, then); };
    const peer_volume* const target = peer_.find(about);
    if (target == nullptr || !target->connected()) {
        then(false);
        return;
    }
    if (!pair_of(all_).commits.is_free()) {
        pair_of(all_).commits.when_free(again);
        return;
    }
    asking_ = then;
    pair_of(all_).commits.prepare_resize(
        about, sectors, flags, [this, about, again](vote given, const wire::twopc_reply& reply) {
            const auto asker = std::exchange(asking_, nullptr);
            peer_volume* const found = peer_.find(about);
            if (given != vote::yes || found == nullptr || !notes(*found).sizes) {
                pair_of(all_).commits.abort();
                given == vote::retry ? again() : asker(false);
                return;
            }
            notes(*found).sizes->disk = reply.third < no_limit ? reply.third : 0;
            agreed_ = about;
            primaries_ = reply.primaries;
            asker(true);
        });
}

bool resize_commit::commit(peer_volume& target) {
    if (agreed_ != target.number) {
        return false;
    }
    agreed_.reset();
    if (all_.common.role == role::primary) {
        primaries_ |= wire::mask_of(peer_.node_ids->own);
    }
    notes(target).numbered.is_source_of_new_part = is_source(primaries_, true);
    pair_of(all_).commits.commit_resize(primaries_, target.own.size_sectors);
    return true;
}

void resize_commit::end(volume_number about) {
    if (agreed_ == about) {
        agreed_.reset();
        pair_of(all_).commits.abort();
    }
}

void resize_commit::proposed(volume_number about, const wire::twopc_request& request) {
    const peer_volume* const target = peer_.find(about);
    if (target == nullptr || target->state.connection != connection::connected ||
        target->run.helper_running || target->own.move != nullptr ||
        request.first >= wire::sectors_max) {
        pair_of(all_).commits.answer_resize(vote::no, 0, false);
        return;
    }
    const bool has_disk = target->own.has_disk(disk::negotiating);
    const std::uint64_t most = has_disk ? capacity_now(target->own) : no_limit;
    pair_of(all_).commits.when_ended(
        [this, about, request, most](const wire::twopc_request* commit) {
            peer_volume* const found = peer_.find(about);
            if (commit == nullptr || found == nullptr) {
                return;
            }
            if (commit->second == 0 || commit->second > most) {
                peer_.protocol_error("TWOPC_COMMIT of a size that exceeds the local disk");
                return;
            }
            wire::sizes agreed = notes(*found).sizes.value_or(wire::sizes{});
            agreed.disk = agreed.current = commit->second;
            agreed.user = request.first;
            agreed.flags =
                static_cast<std::uint16_t>(request.second >> 48U) & wire::size_flag::no_resync;
            notes(*found).numbered.is_source_of_new_part = is_source(commit->first, false);
            pair_of(all_).sizes.received(*found, agreed);
        });
    pair_of(all_).commits.answer_resize(vote::yes, most,
                                        has_disk && all_.common.role == role::primary);
}

} // namespace lockstep::replica
