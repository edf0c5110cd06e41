// What must always hold in a cluster, checked by somebody who sees all of it at once: one writer,
// every acknowledged write on every disk that the record calls in sync, no promotion without the
// record. What clients may read, and what a crash may take along, is said by the model and the
// observer of a pair.
#pragma once

#include <array>
#include <optional>

#include "simulation/cluster/cluster.hpp"
#include "simulation/random/history_settings.hpp"
#include "simulation/world/observer.hpp"

namespace lockstep::simulation {

class witness {
public:
    witness(cluster& of, pair_world& engines, const history_settings& settings);

    std::uint64_t promotions() const { return promotions_; }
    observer& engines() { return seen_; }

private:
    void look();
    void look_at_record();
    void look_at_departure(unsigned side);
    void promoted(unsigned side);
    void acknowledged(unsigned side, const client_request& request);
    bool is_replaced(unsigned side) const;
    bool is_current(unsigned side) const;
    void check_copy(unsigned side, const client_request& request);

    cluster& of_;
    observer seen_;
    std::array<bool, 2> was_primary_{};
    std::array<bool, 2> cache_lost_{};  // and not in sync since
    std::array<bool, 2> was_leaving_{}; // when its peer lost power, which is off since
    std::optional<unsigned> last_promoted_;
    std::uint64_t promotions_ = 0;
};

} // namespace lockstep::simulation
