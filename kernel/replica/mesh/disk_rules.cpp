#include "kernel/replica/mesh/common/disk_commands.hpp"
#include "kernel/replica/mesh/common/pass_on.hpp"
#include "kernel/replica/mesh/common/records.hpp"
#include "kernel/replica/mesh/common/sizes.hpp"
#include "kernel/replica/mesh/common/transitions.hpp"
#include "kernel/replica/mesh/plane.hpp"

namespace lockstep::replica::mesh {
namespace {

struct mesh_disks final : disk_rules {
    // Any disk may be attached, because it is not used before it is in sync.
    outcome may_attach(const volume&) const override { return {}; }

    result<format::pair_superblock> decode_superblock(const volume& device,
                                                      const_byte_span block) const override {
        const disk_properties& given = device.disk->properties;
        return format::pair_superblock::decode(block, {given.node_id, given.peer_node_id, true});
    }

    result<std::uint64_t> superblock_loaded(volume& device,
                                            state::size_facts& facts) const override {
        if (const auto opened = open_records(device); !opened) {
            return tl::unexpected(opened.error());
        }
        facts.user = size_at_attach(device);
        // The other disks may have grown without this one.
        facts.peer_disk = is_primary(device) ? device.size_sectors : 0;
        return device.size_sectors;
    }

    state::attached judge_flags(const volume& device,
                                const state::metadata_flags& flags) const override {
        return state::state_on_attach(flags, {device.state, {}}, options::fencing::dont_care);
    }

    void bitmap_loaded(volume& device) const override {
        load_records(device);
        // An attempt can fail because another node makes one at the same time.
        state_of(device).growth_attempts_left = device.options.size_sectors != 0 ? 3 : 0;
    }

    result<> metadata_stored(volume&, state::attached&) const override { return {}; }

    verdict enter_service(volume& device, const state::attached& judged) const override {
        set_disk(device, protocol_of(device).state_at_attach(device, judged.disk));
        return verdict::success;
    }

    bool pass_error_on(volume& device, disk_management::failed_operation what,
                       std::uint64_t sector) const override {
        return mesh::pass_error_on(device, what, sector);
    }

    void detach(volume& device, const on_outcome& done) const override {
        const outcome allowed = may_detach(device);
        if (allowed.ok) {
            set_disk(device, disk::failed);
        }
        done(allowed);
    }

    void log_forgets(volume& device, std::uint64_t sector, std::uint64_t sectors) const override {
        node_of(device).open_writes.log_forgets(device, sector, sectors);
    }

    bool misses_no_write(const volume& device) const override {
        if (leader_of(device) != nullptr) {
            return (state_of(device).membership.in_step & own_bit(device)) != 0;
        }
        return any_neighbour(device, [](const peer_volume& each, const report&) {
            return protocol_of(each).is_equal(each);
        });
    }

    bool move_needs_links(const volume&) const override { return false; }
};

} // namespace

const disk_rules& rules_for_disks = mesh_disks{};

} // namespace lockstep::replica::mesh
