// The facts of all engines of this node, told as long as the main loop runs: from one `drbdsetup
// events2 all`, which is started again a second after it ended. Engines that start later are in it,
// ours and the in-kernel DRBD's.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/base/loop/timer.hpp"
#include "daemon/base/process/child_process.hpp"
#include "daemon/lockstepd/engines/disk_losses.hpp"
#include "daemon/lockstepd/engines/resource_view.hpp"

namespace lockstep::engines {

class event_stream_user {
public:
    virtual ~event_stream_user() = default;
    virtual void facts(const std::string& resource, const engine_facts& now) = 0;
    // All that exists has been told: what was not has no engine. Once for each stream.
    virtual void listed() {}
    // Something was told, if only by how much.
    virtual void heard() {}
    // After facts() that say so, and how often the link was lost till then.
    virtual void gone(const std::string& resource) = 0;
    // Together, if they came together. Not of one that is there again, or whose volume is gone, a
    // second later.
    virtual void disks_lost(const std::vector<disk_loss>& what) = 0;
    // What was known stays, and may be wrong, until what exists is told anew.
    virtual void problem(const std::string& text) = 0;
};

class event_stream {
public:
    using clock = std::function<instant()>;

    // `drbdsetup`: a path, or a name that is in PATH. `user` is called by the loop only, and must
    // not destroy this object when it is.
    event_stream(qb_loop_t* loop, std::string drbdsetup, clock now, event_stream_user& user);

    // At this moment.
    std::vector<disk_loss> lost_disks() const { return losses_.all(); }

    // As resource_view has it.
    std::optional<std::uint32_t> minor_of(const std::string& resource) const {
        return view_.minor_of(resource);
    }

    std::optional<std::uint32_t> primary_peer_of(const std::string& resource,
                                                 std::uint32_t among) const {
        return view_.primary_peer_of(resource, among);
    }

    // The same; none: not all is told yet.
    std::optional<std::map<std::string, std::uint32_t>> promotion_scores() const {
        return view_.is_complete() ? std::optional(view_.promotion_scores()) : std::nullopt;
    }

private:
    void start();
    void printed(std::string_view text);
    void take(std::string_view line);
    void give_up(const std::string& because);
    void ended(const daemon::child_end& end);
    void tell();
    void tell_losses();

    qb_loop_t* const loop_;
    const std::string drbdsetup_;
    const clock now_;
    event_stream_user& user_;
    resource_view view_;
    disk_losses losses_;
    std::string unfinished_; // line
    bool listed_ = false;    // and told so
    bool given_up_ = false;  // what comes of this child is not read any more
    daemon::loop_timer start_again_;
    daemon::loop_timer tell_;
    daemon::loop_timer tell_losses_;
    std::unique_ptr<daemon::child_process> child_;
};

} // namespace lockstep::engines
