// What Pacemaker is told: which nodes it must not promote, and how good a promotion here would be.
#pragma once

#include <optional>
#include <string>

#include "daemon/lockstepd/engines/event_stream.hpp"
#include "daemon/lockstepd/node_configuration.hpp"
#include "daemon/lockstepd/pacemaker_follower.hpp"

namespace lockstep::daemon {

class pacemaker_wishes {
public:
    pacemaker_wishes(const node_environment& env, const engines::event_stream& events,
                     const node_configuration& configuration);

    // A record or an engine may have changed.
    void look();
    void look_at_scores() { scores_.look(); }

private:
    std::optional<pacemaker_follower::wish_list> constraint_wishes() const;
    std::optional<pacemaker_follower::wish_list> score_wishes() const;

    const node_environment& env_;
    const engines::event_stream& events_;
    pacemaker_follower constraints_;
    pacemaker_follower scores_;
};

} // namespace lockstep::daemon
