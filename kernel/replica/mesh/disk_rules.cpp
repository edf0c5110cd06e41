#include "kernel/replica/mesh/disk_commands.hpp"
#include "kernel/replica/mesh/leader.hpp"
#include "kernel/replica/mesh/mesh.hpp"
#include "kernel/replica/mesh/open_writes.hpp"
#include "kernel/replica/mesh/pass_on.hpp"
#include "kernel/replica/mesh/records.hpp"
#include "kernel/replica/mesh/rules.hpp"
#include "kernel/replica/mesh/sizes.hpp"
#include "kernel/replica/mesh/terms.hpp"

namespace lockstep::replica::mesh {

namespace {

struct mesh_disks final : disk_rules {
    // Any disk may be attached, because it is not used before it is in sync.
    outcome may_attach(const volume&) const override { return {}; }

    result<format::pair_superblock> decode_superblock(const volume& target,
                                                      const_byte_span block) const override {
        const disk_properties& given = target.disk->properties;
        return format::pair_superblock::decode(block, {given.node_id, given.peer_node_id, true});
    }

    result<std::uint64_t> superblock_loaded(volume& target,
                                            state::size_facts& facts) const override {
        if (const auto opened = open_records(target); !opened) {
            return tl::unexpected(opened.error());
        }
        facts.user = size_at_attach(target);
        // The other disks may have grown without this one.
        facts.peer_disk = is_primary(*target.owner) ? target.size_sectors : 0;
        return target.size_sectors;
    }

    state::attached judge_flags(const volume& target,
                                const state::metadata_flags& flags) const override {
        return state::state_on_attach(flags, {target.state, {}}, options::fencing::dont_care);
    }

    void bitmap_loaded(volume& target) const override {
        load_records(target);
        // An attempt can fail because another node makes one at the same time.
        state_of(target).size_attempts_left = target.options.size_sectors != 0 ? 3 : 0;
    }

    result<> metadata_stored(volume&, state::attached&) const override { return {}; }

    state::verdict enter_service(volume& target, const state::attached& judged) const override {
        const bool is_stale =
            !is_mixed(*target.owner) &&
            (is_left_out(target) ||
             any_neighbour(target, [&target](const peer_volume&, const report& said) {
                 return kinship_of(said, state_of(target)) == kinship::newer;
             }));
        set_disk(target, is_stale ? std::min(judged.disk, disk::consistent) : judged.disk);
        return state::verdict::success;
    }

    bool pass_error_on(volume& target, disk_management::failed_operation what,
                       std::uint64_t sector) const override {
        return mesh::pass_error_on(target, what, sector);
    }

    void detach(volume& target, const on_outcome& done) const override {
        const outcome allowed = may_detach(target);
        if (allowed.ok) {
            set_disk(target, disk::failed);
        }
        done(allowed);
    }

    void log_forgets(volume& target, std::uint64_t sector, std::uint64_t sectors) const override {
        mesh::log_forgets(target, sector, sectors);
    }

    bool move_needs_links(const volume&) const override { return false; }
};

} // namespace

const disk_rules& rules_for_disks() {
    static const mesh_disks rules;
    return rules;
}

} // namespace lockstep::replica::mesh
