#include "kernel/replica/mesh/sizes.hpp"

#include <fmt/format.h>

#include "kernel/replica/logical_block.hpp"
#include "kernel/replica/mesh/election.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/resyncs.hpp"
#include "kernel/replica/mesh/terms.hpp"
#include "kernel/replica/mixed/mixed.hpp"

namespace lockstep::replica::mesh {

namespace {

constexpr int code_busy = static_cast<int>(state::size_error::resize_during_resync);
constexpr int code_too_small = static_cast<int>(state::size_error::disk_too_small);

// `done` is called while all requests are still held.
void change_size(volume& target, std::uint64_t sectors, bool is_clean,
                 const std::function<void(volume&, bool)>& done) {
    machinery& all = *target.owner;
    const disk_properties measured =
        all.world.measure_disk(target.number).value_or(target.disk->properties);
    const auto layout = layout_on(target, measured, target.disk->layout.striping);
    if (!layout || layout->data_sectors_max < sectors) {
        done(target, false);
        return;
    }
    const auto end = [&all, number = target.number, done](bool is_stored) {
        volume& found = *all.find(number);
        done(found, is_stored);
        all.moves.end(found);
        look_again(all);
    };
    target.mesh.told_is_current = false;
    all.moves.begin(target, measured, *layout,
                    [&all, &target, sectors, is_clean, end](const result<>& moved) {
                        moved ? all.sizes.change(target, sectors, is_clean, end) : end(false);
                    });
}

outcome may_resize(const volume& target) {
    if (target.owner->is_mixed()) {
        return mixed::not_with_drbd_9(
            "a resize", "run Lockstep on all hosts first: see beside-drbd-9.md in the manual");
    }
    const office& ours = target.mesh.office;
    if (!target.has_disk() || !is_primary(*target.owner)) {
        return refused(
            static_cast<int>(state::size_error::no_primary),
            "with more than one peer, or with quorum, a resize is made by a Primary with a disk",
            "promote such a node, and resize there");
    }
    const bool some_run = any_neighbour(target, [](const peer_volume& there, const report&) {
        return there.state.connection > connection::connected;
    });
    if (ours.roster.in_step != (nodes_with_bitmaps(target) | own_bit(target)) ||
        !target.mesh.has_quorum || some_run || target.move != nullptr) {
        return refused(code_busy, "a resize needs all disks connected and in sync",
                       "wait for that");
    }
    return {};
}

void resize_measured(volume& target, const resize_arguments& arguments, const on_outcome& done) {
    std::uint64_t most = target.mesh.capacity_sectors;
    each_neighbour(target, [&](const peer_volume&, const report& said) {
        most = has_disk(said) ? std::min(most, said.capacity_sectors) : most;
    });
    const std::uint64_t wanted = arguments.size_sectors != 0 ? arguments.size_sectors : most;
    if (wanted > most) {
        done(refused(code_too_small, fmt::format("the smallest disk has room for {} KiB", most / 2),
                     "enlarge the disks of all nodes first"));
        return;
    }
    target.options.size_sectors = arguments.size_sectors;
    if (wanted == target.size_sectors) {
        done({});
        return;
    }
    change_size(target, wanted, arguments.assume_clean, [done](volume& changed, bool is_stored) {
        office& ours = changed.mesh.office;
        ++ours.roster.position; // no other disk is equal any more
        ++changed.mesh.position;
        drop_member(changed, ours.roster.recipients & ~own_bit(changed));
        ours.generations_owed = std::max(ours.generations_owed, 1U);
        end_runs(changed);
        done(is_stored ? outcome{}
                       : refused(format::attach_error::md_io, "the new size could not be stored",
                                 "look at the log"));
    });
}

} // namespace

std::uint64_t size_at_attach(const volume& target) {
    const format::superblock& stored = target.disk->super;
    if (is_primary(*target.owner) && target.size_sectors != 0) {
        return target.size_sectors;
    }
    return state::identity(stored.uuids.current) != state::uuid_just_created &&
                   stored.la_size_sectors != 0
               ? stored.la_size_sectors
               : target.options.size_sectors;
}

bool has_size(volume& target, std::uint64_t sectors) {
    if (target.move == nullptr && target.size_sectors != sectors) {
        // What of a new part has to be copied its source has marked.
        change_size(target, sectors, !is_blank(target.mesh.lineage), [](volume&, bool) {});
    }
    return target.move == nullptr && target.size_sectors == sectors;
}

void follow_size(volume& target) {
    if (target.has_disk() && is_blank(target.mesh.lineage)) {
        std::uint64_t least = target.size_sectors;
        bool some_have_data = false;
        each_neighbour(target, [&](const peer_volume&, const report& said) {
            some_have_data |= !is_blank(said.lineage);
            least = has_disk(said) ? std::min(least, said.size_sectors) : least;
        });
        if (!some_have_data) {
            has_size(target, least);
        }
    } else if (target.disk == nullptr && target.mesh.office.served == 0) {
        const report* best = nullptr;
        each_neighbour(target, [&best](const peer_volume&, const report& said) {
            if (disk_of(said) == disk::up_to_date && (best == nullptr || is_ahead(said, *best))) {
                best = &said;
            }
        });
        if (best != nullptr && best->size_sectors != target.size_sectors) {
            take_block_of_data(target, best->block_bytes);
            target.owner->sizes.change(target, best->size_sectors, true, [](bool) {});
        }
    }
}

void resize(volume& target, const resize_arguments& arguments, on_outcome done) {
    machinery& all = *target.owner;
    if (const outcome judged = may_resize(target); !judged.ok || target.resizing) {
        done(judged.ok
                 ? refused(code_busy, "another resize is under way", "wait until it has ended")
                 : judged);
        return;
    }
    const on_outcome end = [&all, &target, done = std::move(done)](const outcome& result) {
        target.resizing = false;
        result.ok ? finish_when_stored(all, done) : all.defer([done, result] { done(result); });
        look_again(all);
    };
    // Each member measures its disk when it takes a roster.
    target.resizing = target.mesh.office.asks_anew = true;
    all.mesh->commands.emplace_back([&target, arguments, end] {
        const outcome judged = may_resize(target);
        if (judged.ok && !is_confirmed(target)) {
            return false;
        }
        judged.ok ? resize_measured(target, arguments, end) : end(judged);
        return true;
    });
    look_again(all);
}

} // namespace lockstep::replica::mesh
