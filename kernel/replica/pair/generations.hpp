// What the superblock says of a disk's data: when a new generation is made, which one is presented
// to the users, and the flags beside it. The rules themselves are in kernel/state/generation.hpp
// and kernel/state/attach_state.hpp.
#pragma once

#include <functional>

#include "kernel/replica/core/parts.hpp"
#include "kernel/state/generation.hpp"
#include "kernel/state/types.hpp"

namespace lockstep::replica {

class generations {
public:
    explicit generations(machinery& all) : all_(all) {}

    // Part of each change of a state, before anybody hears of that.
    void at_change(volume& target, const state::volume_state& before,
                   const state::volume_state& after);

    // Makes a new current generation now; writes that the peer lacks wait until it is stored.
    void make_new(volume& target);
    // The same with one that is given.
    void begin(volume& target, const state::generation& next);
    // Makes those that were put off while I/O was suspended.
    void make_due();
    // Stores the generation that has been set: the same writes wait until that is done.
    void store(
        volume& target, std::function<void(bool)> done = [](bool) {});
    // The target of the last resync does not get all that is written: the same writes wait until
    // the disk says so.
    void note_broken_sync(volume& target);
    // The superblocks of all volumes; `done` hears whether each could be stored.
    void store_all(const std::function<void(bool)>& done = [](bool) {});

private:
    void set_flags(volume& target, const state::volume_state& after) const;
    void go_on(volume& target, const state::volume_state& before, const state::volume_state& after,
               bool peer_was_out);

    machinery& all_;
};

} // namespace lockstep::replica
