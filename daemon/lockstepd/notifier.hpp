// Tells people of failovers, failed services, fencing and changes of the verdict, by the notify
// settings of lockstep.conf. The programs that deliver a notice run beside the daemon.
#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "daemon/base/process/child_process.hpp"
#include "daemon/fencing/outcome.hpp"
#include "daemon/handlers/rules.hpp"
#include "daemon/lockstepd/group_link.hpp"
#include "daemon/resource/local_resources.hpp"
#include "daemon/supervision/mail_batch.hpp"
#include "daemon/supervision/notice_queue.hpp"
#include "daemon/supervision/verdict_changes.hpp"

namespace lockstep::daemon {

class notifier {
public:
    // `rules` follows each reload.
    notifier(const node_environment& env, const local_resources& resources, group_link& group,
             const handlers::rules& rules, std::function<status::cluster_status()> status);

    // What has happened on this node.
    void failed_over(const supervision::failover& done);
    void fenced(node_id node, const fencing::outcome& how);
    void verdicts_may_differ() { are_verdicts_stale_ = true; }

    void members_changed(const node_set& members);
    void received(const supervision::notices& what);
    void received(node_id from, const supervision::notices_handled& what);

private:
    struct delivery {
        supervision::notices_handled outcome;
        std::size_t awaited = 0; // addressees
        std::vector<std::unique_ptr<child_process>> programs{};
    };
    struct unsent_mail {
        supervision::mail_batch batch;
        std::vector<delivery*> parts;
        std::chrono::seconds limit{};
    };
    struct failures_seen {
        arbiter::trouble::kind failure = arbiter::trouble::kind::none;
        std::vector<unsigned> restarts; // of each step
    };

    void tick();
    void post(supervision::notice what);
    void watch_services();
    void watch_verdicts();
    void deliver_due();
    void deliver(const std::vector<supervision::notice>& batch, const handlers::audience& how);
    void run_program(const std::vector<supervision::notice>& batch, const handlers::addressee& to,
                     std::chrono::seconds limit, const std::vector<delivery*>& parts);
    bool has_addressee(const std::string& kind, const std::string& resource) const;

    const node_environment& env_;
    const local_resources& resources_;
    group_link& group_;
    const handlers::rules& rules_;
    const std::function<status::cluster_status()> status_;
    supervision::notice_queue queue_;
    supervision::notices unsent_; // a new group has not agreed on its format yet
    std::list<delivery> deliveries_;
    std::map<std::string, unsent_mail> mails_; // by address
    std::map<std::string, failures_seen> failures_;
    supervision::verdict_changes verdicts_;
    bool are_verdicts_stale_ = true;
    node_set members_;
    unsigned ticks_ = 0;
    loop_timer tick_;
};

} // namespace lockstep::daemon
