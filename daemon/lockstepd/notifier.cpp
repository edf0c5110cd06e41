#include "daemon/lockstepd/notifier.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/log/log.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/handlers/notification.hpp"

namespace lockstep::daemon {

using supervision::notice;

namespace {

// Notices of one event that arrive within it share a message, because many resources fail together.
constexpr std::chrono::seconds notifier_interval{1};
// The state of an engine can change a verdict without any event in the daemon.
constexpr unsigned ticks_per_verdict = 5;
constexpr std::size_t notices_per_message = 200;

std::string fencing_topic(const std::string& node) {
    return "fencing " + node;
}

std::string line_of(const notice& what) {
    return printable_line((what.resource.empty() ? "" : "resource " + what.resource + ": ") +
                          what.summary);
}

handlers::notice message_of(const std::string& cluster, const std::vector<notice>& batch) {
    handlers::notice made;
    made.subject =
        fmt::format("{}: {}{}", printable_line(cluster), line_of(batch.front()),
                    batch.size() == 1 ? "" : fmt::format(", and {} more", batch.size() - 1));
    for (const notice& each : batch) {
        made.text += fmt::format("{}\n{}\n\n", line_of(each), printable_line(each.text));
    }
    made.text += "lockstep status shows the present state.\n";
    return made;
}

} // namespace

notifier::notifier(const node_environment& env, const local_resources& resources, group_link& group,
                   const handlers::rules& rules, std::function<status::cluster_status()> status)
    : env_(env), resources_(resources), group_(group), rules_(rules), status_(std::move(status)),
      queue_(env.cluster.self), tick_(env.loop, [this] { tick(); }) {
    tick_.set(notifier_interval);
}

void notifier::post(notice what) {
    what.id = random_identity();
    if (unsent_.all.size() < supervision::pending_notices_max) {
        unsent_.all.push_back(std::move(what));
    }
}

void notifier::failed_over(const supervision::failover& done) {
    post({0, "failover", done.resource, fmt::format("moved from {} to {}", done.from, done.to),
          fmt::format(
              "The cause: {}. {}, {:.1f} s after {} noticed.", done.cause,
              done.has_started ? "It runs again" : "It did not start, and is in maintenance",
              static_cast<double>(done.takeover_ms + done.promotion_ms + done.services_ms) / 1000,
              env_.own_name())});
}

void notifier::fenced(node_id node, const fencing::outcome& how) {
    const std::string name = env_.cluster.name_of(node);
    const std::string state = how.done ? "was fenced" : "could not be fenced";
    post({0, "fencing", "", fmt::format("node {} {}", name, state),
          fmt::format("{} reports: {}.", env_.own_name(), how.text), fencing_topic(name), state});
}

void notifier::members_changed(const node_set& members) {
    for (const node_id each : members) {
        if (!members_.contains(each)) {
            queue_.forget_topic(fencing_topic(env_.cluster.name_of(each)));
        }
    }
    members_ = members;
    queue_.configured(members);
}

void notifier::received(const supervision::notices& what) {
    for (const notice& each : what.all) {
        queue_.received(each, boot_time());
    }
}

void notifier::received(node_id from, const supervision::notices_handled& what) {
    queue_.received(from, what);
}

void notifier::tick() {
    tick_.set(notifier_interval);
    std::erase_if(deliveries_, [this](const delivery& each) {
        return each.awaited == 0 && group_.send(each.outcome);
    });
    watch_services();
    watch_verdicts();
    if (!resources_.node().plan.follows_relations()) {
        unsent_.all.clear();
    }
    while (!unsent_.all.empty()) {
        const auto end =
            unsent_.all.begin() +
            static_cast<std::ptrdiff_t>(std::min(unsent_.all.size(), notices_per_message));
        if (!group_.send(supervision::notices{{unsent_.all.begin(), end}})) {
            break;
        }
        unsent_.all.erase(unsent_.all.begin(), end);
    }
    deliver_due();
}

void notifier::watch_services() {
    const std::string here = env_.own_name();
    for (const auto& [name, resource] : resources_.all()) {
        if (resource->control().in_effect().empty()) {
            continue;
        }
        failures_seen& seen = failures_[name];
        if (std::exchange(seen.failure, resource->pause().cause().what) != seen.failure &&
            resource->pause().cause()) {
            post({0, "service-failed", name, "the service has failed on " + here,
                  resource->pause().cause().text_of_cause() +
                      ". It moves if another node can run it."});
        }
        const auto steps = resource->services().steps;
        seen.restarts.resize(steps.size());
        for (std::size_t at = 0; at < steps.size(); ++at) {
            if (std::exchange(seen.restarts[at], steps[at].restarts) < steps[at].restarts) {
                post({0, "service-failed", name,
                      fmt::format("{} has failed on {}, and is restarted", steps[at].name, here),
                      steps[at].problem + "."});
            }
        }
    }
}

bool notifier::has_addressee(const std::string& kind, const std::string& resource) const {
    return !rules_.audience_of(kind, resource).notify.empty();
}

void notifier::watch_verdicts() {
    const bool is_wanted = has_addressee("verdict", "") ||
                           std::ranges::any_of(rules_.by_resource, [this](const auto& each) {
                               return has_addressee("verdict", each.first);
                           });
    const bool is_due = std::exchange(are_verdicts_stale_, false) || verdicts_.is_waiting() ||
                        ++ticks_ % ticks_per_verdict == 0;
    if (!is_wanted || !is_due) {
        return;
    }
    const auto knows_failures = [this](const std::string& name) {
        return rules_.audience_of("verdict", name) == rules_.audience_of("service-failed", name);
    };
    for (notice& each :
         verdicts_.observe(status::verdicts_of({status_()}, {}, {}, status::reader::anywhere),
                           boot_time(), knows_failures)) {
        each.text = fmt::format("{} reports: {}", env_.own_name(), each.text);
        post(std::move(each));
    }
}

void notifier::deliver_due() {
    supervision::notice_queue::due_notices due = queue_.take_due();
    if (!due.repeated.empty()) {
        deliveries_.push_back({{std::move(due.repeated), true}});
    }
    std::vector<std::pair<handlers::audience, std::vector<notice>>> batches;
    for (notice& each : due.fresh) {
        const handlers::audience how = rules_.audience_of(each.event, each.resource);
        auto batch = std::ranges::find_if(batches, [&](const auto& other) {
            return other.first == how && other.second.front().event == each.event;
        });
        if (batch == batches.end()) {
            batch = batches.insert(batch, {how, {}});
        }
        batch->second.push_back(std::move(each));
    }
    for (const auto& [how, batch] : batches) {
        deliver(batch, how);
    }
    std::erase_if(mails_, [this, now = boot_time()](const auto& each) {
        const auto& [address, mail] = each;
        if (mail.batch.due() <= now) {
            run_program(mail.batch.notices(), {handlers::addressee::way::mail, address}, mail.limit,
                        mail.parts);
        }
        return mail.batch.due() <= now;
    });
}

// A command is a program, which may act on the event. So it is called at once, for each event.
void notifier::deliver(const std::vector<notice>& batch, const handlers::audience& how) {
    delivery& made = deliveries_.emplace_back(delivery{{}, how.notify.size()});
    for (const notice& each : batch) {
        made.outcome.ids.insert(each.id);
    }
    for (const handlers::addressee& to : how.notify) {
        if (to.by == handlers::addressee::way::command) {
            run_program(batch, to, how.limit, {&made});
            continue;
        }
        unsent_mail& mail = mails_[to.to];
        mail.parts.push_back(&made);
        mail.limit = std::max(mail.limit, how.limit);
        for (const notice& each : batch) {
            mail.batch.add(each, boot_time());
        }
    }
}

// A delivery is done if one addressee has got it, because a repetition would reach that one twice.
void notifier::run_program(const std::vector<notice>& batch, const handlers::addressee& to,
                           std::chrono::seconds limit, const std::vector<delivery*>& parts) {
    const handlers::notice message = message_of(env_.cluster.name, batch);
    program what = handlers::delivery_of(message, to);
    what.environment.push_back("LOCKSTEP_HANDLER=" + batch.front().event);
    what.limit = limit;
    const auto ended = [this, parts, subject = message.subject,
                        event = batch.front().event](const child_end& end) {
        if (end.exit_code != 0) {
            log_error(fmt::format("a notification of {} was not delivered: {}: {}", event, subject,
                                  settings::mask_command(end.text()).text));
        }
        for (delivery* const each : parts) {
            each->outcome.are_done |= end.exit_code == 0;
            --each->awaited;
        }
        tick_.set({});
    };
    parts.front()->programs.push_back(
        std::make_unique<child_process>(env_.loop, what, child_process::hooks{{}, ended}));
}

} // namespace lockstep::daemon
