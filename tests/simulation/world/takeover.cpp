#include "takeover.hpp"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

namespace lockstep::simulation {

takeover_checker::takeover_checker(world& in, unsigned distant) : world_(in), distant_(distant) {
    in.on_event = [this] { check(); };
    in.on_acknowledged = [this](unsigned, const client_request& write) {
        if (is_paused) {
            return;
        }
        for (issued_write& each : blocks_.at({write.io.volume, write.io.offset / 4096})) {
            each.acknowledged = each.id == write.tag ? ++clock_ : each.acknowledged;
        }
    };
}

void takeover_checker::write(unsigned id, volume_number volume, std::uint64_t block) {
    std::vector<issued_write>& writes = blocks_[{volume, block}];
    if (!writes.empty() && writes.back().acknowledged == UINT64_MAX) {
        const node& writer = *world_.nodes[writes.back().node];
        if (writer.incarnation() == writes.back().life && writer.requests_open() != 0) {
            return;
        }
    }
    writes.push_back(
        {world_.models[volume].next_write(), id, world_.nodes[id]->incarnation(), ++clock_});
    world_.write(id, volume, block * 8, 8);
}

// No write may be missing that was acknowledged before a present one was issued.
std::string takeover_checker::broken_order(unsigned id, bool rolls_back) const {
    struct witness {
        std::uint64_t moment;
        volume_number volume = 0;
        std::uint64_t block = 0;
        model::write_id write = 0;
    };
    witness present{0};
    witness missing{UINT64_MAX};
    node& copy = *world_.nodes[id];
    std::array<std::byte, 4096> content;
    for (const auto& [place, writes] : blocks_) {
        const auto [volume, block] = place;
        const auto file = copy.rollback_files.find(volume);
        if (rolls_back && file == copy.rollback_files.end()) {
            return fmt::format("volume {} has no undo file", volume);
        }
        const std::uint64_t sectors = rolls_back ? file->second.sectors
                                      : restored_sectors_.contains(volume)
                                          ? restored_sectors_.at(volume)
                                          : copy.device_size(volume);
        if (rolls_back && file->second.blocks.contains(block)) {
            content = file->second.blocks.at(block);
        } else if (block * 8 < sectors) {
            copy.data_disk(volume).read_now(block * 4096, content);
        } else {
            content = {};
        }
        model::write_id oldest = UINT64_MAX;
        model::write_id newest = 0;
        for (std::size_t at = 0; at < content.size(); at += sector_bytes) {
            model::write_id found = 0;
            std::memcpy(&found, &content[at], sizeof found);
            found = found <= writes.back().id ? found : 0; // an added part may hold anything
            oldest = std::min(oldest, found);
            newest = std::max(newest, found);
        }
        for (const issued_write& each : writes) {
            if (each.id == newest && each.issued > present.moment) {
                present = {each.issued, volume, block, each.id};
            }
            if (each.id > oldest && each.acknowledged < missing.moment) {
                missing = {each.acknowledged, volume, block, each.id};
            }
        }
    }
    return present.moment < missing.moment
               ? std::string()
               : fmt::format("block {} of volume {} has write {}, but block {} of volume {} lacks "
                             "the earlier write {}",
                             present.block, present.volume, present.write, missing.block,
                             missing.volume, missing.write);
}

void takeover_checker::check() {
    node& distant = *world_.nodes[distant_];
    if (is_paused || !distant.alive() || world_.is_primary(distant_)) {
        return;
    }
    const state::copy_state now = distant.machine().copy().state;
    std::uint64_t seen = static_cast<std::uint64_t>(now) + (distant.incarnation() << 4U);
    for (volume_number volume = 0; volume < world_.volumes(); ++volume) {
        seen += distant.data_disk(volume).writes_ended() << 16U;
    }
    if (std::exchange(checked_, seen) == seen || now == state::copy_state::no_disk) {
        return;
    }
    if (!state::is_usable(now)) {
        const bool has_filled_file =
            now == state::copy_state::undo_failed && distant.rollback_files_filled != 0;
        if (!excused_.contains(now) && !has_filled_file) {
            world_.fail_with(fmt::format("the copy is unusable without a cause: {}{}",
                                         state::name(now), world_.describe()));
        }
    } else if (const std::string wrong = broken_order(distant_, state::needs_rollback(now));
               !wrong.empty()) {
        world_.fail_with(
            fmt::format("the copy is {}, but {}{}", state::name(now), wrong, world_.describe()));
    }
}

void takeover_checker::edit_disks(bool is_cut_off) {
    node& distant = *world_.nodes[distant_];
    const bool rolls_back = state::needs_rollback(copy());
    is_paused = true;
    for (volume_number volume = 0; volume < world_.volumes(); ++volume) {
        world_.await([&](const auto& done) { distant.machine().detach(volume, false, done); });
    }
    const std::uint64_t last =
        is_cut_off ? world_.random.below(world_.volumes()) : world_.volumes() - 1;
    for (volume_number volume = 0; volume <= last; ++volume) {
        const metadata_place at = distant.metadata_at(volume);
        apply_activity_log(at);
        if (rolls_back && read_checkpoints(at).rollback_id != 0) {
            restored_sectors_[volume] = distant.rollback_files.at(volume).sectors;
            roll_back(at, distant.data_disk(volume), distant.rollback_files.at(volume).blocks,
                      is_cut_off && volume == last && world_.random.percent(50));
        }
        await_discard(at, ~(1U << distant_));
    }
    for (volume_number volume = 0; volume < world_.volumes(); ++volume) {
        world_.await([&](const auto& done) { distant.attach(volume, done); });
    }
    is_paused = false;
    world_.run_for(100 * millisecond);
}

bool takeover_checker::take_over(bool is_interrupted_once) {
    if (!state::is_usable(copy())) {
        return false;
    }
    for (unsigned other = 0; other < world_.size(); ++other) {
        if (other != distant_) {
            world_.await(
                [&](const auto& done) { world_.peer(distant_, other).disconnect(false, done); });
        }
    }
    if (is_interrupted_once) {
        edit_disks(true);
    }
    edit_disks(false);
    node& distant = *world_.nodes[distant_];
    distant.settings().resource.quorum = options::node_count::off;
    distant.machine().change_resource_options(distant.settings().resource);
    const replica::outcome end =
        world_.await([&](const auto& done) { distant.machine().primary(true, done); });
    if (!end.ok) {
        world_.fail_with("the takeover fails: " + end.text + world_.describe());
    }
    return end.ok;
}

} // namespace lockstep::simulation
