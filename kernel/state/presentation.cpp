#include "kernel/state/presentation.hpp"

#include <algorithm>

namespace lockstep::state {

presentation present(sync_role own_role, const ancestry& own, disk own_disk, const ancestry& peer,
                     std::uint64_t its_base) {
    const std::uint64_t ours = own.line[0];
    const std::uint64_t theirs = peer.line[0];
    if (own_role == sync_role::source) {
        return {ours == theirs ? stand_in_for(ours) : ours, theirs, own_disk};
    }
    // An empty base would be taken for a resync whose end the peer has missed.
    if (ours == theirs) {
        return {ours, ours, own_role == sync_role::target ? disk::inconsistent : own_disk};
    }
    if (own_role == sync_role::none) {
        return {ours, 0, own_disk};
    }
    if (remembers(own, its_base)) {
        return {its_base, its_base, disk::inconsistent};
    }
    return {kinship_of(own, peer) == kinship::older ? ours : uuid_just_created, 0,
            disk::inconsistent};
}

sync_role role_towards(const presentation& shown, std::uint64_t own_current, disk own_disk) {
    if (shown.current != own_current && shown.base == own_current) {
        return sync_role::target;
    }
    return shown.disk == disk::inconsistent && own_disk > disk::inconsistent ? sync_role::source
                                                                             : sync_role::none;
}

std::array<std::uint64_t, 32> known_bases(std::span<const std::uint64_t, 32> records) {
    std::array<std::uint64_t, 32> bases{};
    std::ranges::transform(records, bases.begin(), [](std::uint64_t each) {
        return each == ~std::uint64_t{0} ? 0 : identity(each);
    });
    return bases;
}

} // namespace lockstep::state
