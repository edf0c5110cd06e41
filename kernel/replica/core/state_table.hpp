// The state that a control plane keeps for each volume, peer or peer volume of its resource.
#pragma once

#include <cstddef>
#include <memory>
#include <tuple>
#include <vector>

#include "kernel/replica/core/peer/peer.hpp"

namespace lockstep::replica {

// An entry is constructed from the arguments when it is first used, and keeps its address.
template <class State, class... Arguments>
class state_table {
public:
    explicit state_table(Arguments&... arguments) : arguments_(arguments...) {}

    State& operator[](const volume& key) const { return at(key.slot); }
    State& operator[](const peer_volume& key) const { return at(key.slot); }
    State& operator[](const peer& key) const { return at(static_cast<std::size_t>(key.id)); }

    // The next volume with the same slot starts with new state.
    template <class Key>
    void erase(const Key& key) {
        if (key.slot < entries_.size()) {
            entries_[key.slot].reset();
        }
    }

private:
    State& at(std::size_t index) const {
        return index < entries_.size() && entries_[index] != nullptr ? *entries_[index]
                                                                     : create(index);
    }

    [[gnu::cold, gnu::noinline]] State& create(std::size_t index) const {
        entries_.resize(std::max(entries_.size(), index + 1));
        entries_[index] = std::apply(
            [](Arguments&... each) { return std::make_unique<State>(each...); }, arguments_);
        return *entries_[index];
    }

    [[no_unique_address]] std::tuple<Arguments&...> arguments_;
    mutable std::vector<std::unique_ptr<State>> entries_;
};

} // namespace lockstep::replica
