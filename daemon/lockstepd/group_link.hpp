// This daemon's membership in the group of all daemons: encodes what it sends, decodes what
// arrives, and leaves out members that hang.
#pragma once

#include <functional>

#include "daemon/arbiter/message.hpp"
#include "daemon/base/log/log.hpp"
#include "daemon/cluster/corosync/process_group.hpp"
#include "daemon/config/version.hpp"
#include "daemon/lockstepd/environment.hpp"
#include "daemon/supervision/responsive_group.hpp"

namespace lockstep::daemon {

class group_link final : corosync::process_group_user {
public:
    struct hooks {
        std::function<bool()> may_join;
        std::function<void(const events::members_changed&)> members_changed;
        std::function<void(const events::message_received&)> received;
    };

    // The hooks are called by the loop only.
    group_link(const node_environment& env, hooks calls);

    void send(const effects::send& order);
    // False: a member is too old for such messages, and nothing was sent.
    bool send(const supervision::message& what);
    void follow_settings() { responsive_.set_corosync_limit(stall_limit()); }

    int corosync_pid() const { return group_.corosync_pid(); }
    supervision::responsive_group& responsive() { return responsive_; }

private:
    bool may_join() override { return calls_.may_join(); }
    void configured(const arbiter::node_set& members) override { responsive_.configured(members); }
    void alone() override;
    void delivered(arbiter::node_id from, const_byte_span bytes) override;
    void problem(const std::string& what) override { log_error(what); }

    arbiter::instant stall_limit() const;
    void members_changed(const arbiter::node_set& members);

    const node_environment& env_;
    const hooks calls_;
    supervision::responsive_group responsive_;
    corosync::process_group group_;
};

} // namespace lockstep::daemon
