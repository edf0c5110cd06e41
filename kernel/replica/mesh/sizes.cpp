#include "kernel/replica/mesh/sizes.hpp"

#include "kernel/replica/core/disk/logical_block.hpp"
#include "kernel/replica/core/disk/volume_size.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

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
    state_of(target).capacity_sectors = layout->data_sectors_max;
    state_of(target).told_is_current = false;
    all.moves.begin(target, measured, *layout,
                    [&target, sectors, is_clean, end](const result<>& moved) {
                        moved ? set_size(target, sectors, is_clean, end) : end(false);
                    });
}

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
        change_size(target, sectors, !is_blank(state_of(target).lineage), [](volume&, bool) {});
    }
    return target.move == nullptr && target.size_sectors == sectors;
}

void follow_size(volume& target) {
    if (target.has_disk() && is_blank(state_of(target).lineage)) {
        std::uint64_t least = target.size_sectors;
        bool some_have_data = false;
        each_neighbour(target, [&](const peer_volume&, const report& said) {
            // A sync target already has the size that this disk will get from it.
            const bool only_has_size = said.source != 0 && !target.owner->acts_as_primary();
            some_have_data |= !is_blank(said.lineage) && !only_has_size;
            least = has_disk(said) ? std::min(least, said.size_sectors) : least;
        });
        if (!some_have_data) {
            has_size(target, least);
        }
    } else if (target.disk == nullptr) {
        const office& ours = state_of(target).office;
        const report* best = nullptr;
        each_neighbour(target, [&](const peer_volume& there, const report& said) {
            const bool counts =
                ours.served == 0 || (!is_mixed(*target.owner) && said.roster == ours.roster.id &&
                                     (ours.roster.in_step & bit_of(there)) != 0);
            if (counts && disk_of(said) == disk::up_to_date &&
                (best == nullptr || is_ahead(said, *best))) {
                best = &said;
            }
        });
        if (best != nullptr && best->size_sectors != target.size_sectors) {
            take_block_of_data(target, best->block_bytes);
            set_size(target, best->size_sectors, true, [](bool) {});
        }
    }
}

} // namespace lockstep::replica::mesh
