#include "daemon/fencing/fencer.hpp"

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/fencing/device_watch.hpp"
#include "daemon/fencing/node_fencing.hpp"
#include "daemon/fencing/pacemaker.hpp"
#include "daemon/fencing/unfencing.hpp"

namespace lockstep::fencing {

namespace {

using clock = std::chrono::steady_clock;
using done_function = std::function<void(const outcome&)>;

// A device that fails is not asked again and again as fast as it fails: the pause doubles.
constexpr std::chrono::seconds pause_after_failure{5};
constexpr std::chrono::seconds pause_max{60};
// What was done counts for a question that comes so soon after: corosync takes its time to notice a
// loss, and Pacemaker acts by itself.
constexpr std::chrono::seconds fresh_max{60};

std::vector<std::string> all_names(const std::map<node_id, std::string>& of) {
    std::vector<std::string> names;
    names.reserve(of.size());
    for (const auto& [id, name] : of) {
        names.push_back(name);
    }
    return names;
}

} // namespace

struct failure {
    clock::time_point when;
    clock::duration pause{};
};

// One node that is being fenced.
struct fencing_job {
    fencing_job(qb_loop_t* loop, std::function<void()> begin) : later(loop, std::move(begin)) {}

    std::vector<done_function> waiting;
    bool begun = false;
    bool settled = false; // and its devices switch it on again
    daemon::loop_timer later;
    std::unique_ptr<node_fencing> own;
};

struct fencer::parts {
    parts(qb_loop_t* in, plan given, node_id self, std::map<node_id, std::string> nodes, hooks to,
          std::string client);

    void tell_mistakes();
    const fenced_node* plan_of(node_id node) const;
    std::optional<node_id> node_called(const std::string& name) const;
    bool has_device(node_id node) const;

    void ask(node_id node, done_function done, clock::duration after);
    void begin(node_id node);
    void begin_pacemaker(node_id node);
    void begin_own(node_id node);
    void resume_jobs();
    void settle(node_id node, const outcome& what);
    void over(node_id node);
    void turned_off(const std::string& name);
    bool is_off(node_id node) const;
    void members(const node_set& now);

    qb_loop_t* const loop;
    const plan settings;
    const std::map<node_id, std::string> names;
    const hooks calls;
    daemon::loop_timer at_start;
    unfencing own_access;
    device_watch devices;
    std::unique_ptr<pacemaker> cluster_manager;
    std::map<node_id, std::unique_ptr<fencing_job>> jobs;
    std::map<node_id, last_fencing> last;
    std::map<node_id, failure> failed; // since it was turned off last
    node_set present;
    // When each was turned off, since anybody has joined: who was away may have been with it.
    std::map<node_id, clock::time_point> off;
    clock::time_point joined = clock::now();
};

fencer::parts::parts(qb_loop_t* in, plan given, node_id self, std::map<node_id, std::string> nodes,
                     hooks to, std::string client)
    : loop(in), settings(std::move(given)), names(std::move(nodes)), calls(std::move(to)),
      at_start(in, [this] { tell_mistakes(); }),
      own_access(in, settings, names.at(self),
                 {[this](const std::string& agent) { return devices.metadata(agent); }, calls.note,
                  calls.problem,
                  [this] {
                      devices.check_now();
                      resume_jobs();
                  }}),
      devices(in, settings, own_access, {calls.note, calls.problem, [this](const device& of) {
                                             own_access.described(of);
                                             resume_jobs();
                                         }}) {
    at_start.set({});
    if (settings.pacemaker) {
        cluster_manager = std::make_unique<pacemaker>(
            in, std::move(client), all_names(names),
            [this](const std::string& name) { turned_off(name); }, calls.problem);
    }
}

// --- which nodes, and by what ---

void fencer::parts::tell_mistakes() {
    for (const fenced_node& each : settings.nodes) {
        if (!node_called(each.name)) {
            calls.problem(fmt::format("{}: there is no node '{}' in corosync's nodelist, which has "
                                      "{}: nobody is fenced by that name",
                                      each.where, each.name, fmt::join(all_names(names), " ")));
        }
    }
}

std::optional<node_id> fencer::parts::node_called(const std::string& name) const {
    const auto found = std::find_if(names.begin(), names.end(),
                                    [&](const auto& each) { return each.second == name; });
    return found != names.end() ? std::optional(found->first) : std::nullopt;
}

const fenced_node* fencer::parts::plan_of(node_id node) const {
    const auto name = names.find(node);
    return name != names.end() ? settings.find_node(name->second) : nullptr;
}

bool fencer::parts::has_device(node_id node) const {
    const auto name = names.find(node);
    return name != names.end() && (plan_of(node) != nullptr ||
                                   (cluster_manager && cluster_manager->has_device(name->second)));
}

// --- from the question to the answer ---

void fencer::parts::ask(node_id node, done_function done, clock::duration after) {
    auto& job = jobs[node];
    if (job) {
        job->waiting.push_back(std::move(done));
        return;
    }
    job = std::make_unique<fencing_job>(loop, [this, node] { begin(node); });
    job->waiting.push_back(std::move(done));
    if (is_off(node)) {
        job->later.set({});
        return;
    }
    if (const fenced_node* const fenced = plan_of(node)) {
        after += fenced->delay;
    }
    if (const auto before = failed.find(node); before != failed.end()) {
        after = std::max(after, before->second.when + before->second.pause - clock::now());
    }
    job->later.set(after);
}

void fencer::parts::begin(node_id node) {
    jobs.at(node)->begun = true;
    if (is_off(node)) {
        settle(node, {true, last.at(node).how, "it has just been " + last.at(node).text});
        over(node);
    } else if (cluster_manager && names.contains(node) &&
               cluster_manager->has_device(names.at(node))) {
        begin_pacemaker(node);
    } else {
        begin_own(node);
    }
}

void fencer::parts::begin_pacemaker(node_id node) {
    const auto since_joined =
        std::chrono::duration_cast<std::chrono::seconds>(clock::now() - joined);
    calls.note(fmt::format("asking Pacemaker to fence node {}", names.at(node)));
    cluster_manager->fence(
        names.at(node), settings.action, settings.limit, std::min(since_joined, fresh_max),
        [this, node](pacemaker::answer is, const std::string& text) {
            if (is == pacemaker::answer::not_asked && !jobs.at(node)->settled) {
                begin_own(node);
                return;
            }
            const bool good = is == pacemaker::answer::fenced;
            settle(node, {good, good ? "pacemaker" : "",
                          good ? "turned off by Pacemaker" : "Pacemaker could not: " + text});
            over(node);
        });
}

void fencer::parts::begin_own(node_id node) {
    const fenced_node* const fenced = plan_of(node);
    if (fenced == nullptr) {
        const std::string why = cluster_manager ? cluster_manager->complaint() : "";
        settle(node, {false,
                      {},
                      why.empty() ? "no fence device is configured for it"
                                  : "Pacemaker can't be asked, and no other fence device is "
                                    "configured for it: " +
                                        why});
        over(node);
        return;
    }
    calls.note(fmt::format("fencing node {}, as {} says", fenced->name, settings.source));
    devices.pause(true);
    node_fencing::hooks to;
    to.problem = calls.problem;
    to.settled = [this, node](const outcome& what) { settle(node, what); };
    to.over = [this, node] { over(node); };
    jobs.at(node)->own =
        std::make_unique<node_fencing>(loop, settings, devices, own_access, *fenced, std::move(to));
}

void fencer::parts::resume_jobs() {
    for (const auto& [node, job] : jobs) {
        if (job->own) {
            job->own->device_may_be_ready();
        }
    }
}

// Once for each job. Who is told may ask again, which waits for the end of this one.
void fencer::parts::settle(node_id node, const outcome& what) {
    fencing_job& job = *jobs.at(node);
    if (std::exchange(job.settled, true)) {
        return;
    }
    last[node] = {std::time(nullptr), what.done, what.how, what.text};
    const std::string name = names.contains(node) ? names.at(node) : std::to_string(node);
    if (what.done) {
        failed.erase(node);
        off[node] = clock::now();
        calls.note(fmt::format("node {} is fenced: {}", name, what.text));
    } else {
        failure& last_failure = failed[node];
        last_failure = {clock::now(), std::clamp<clock::duration>(2 * last_failure.pause,
                                                                  pause_after_failure, pause_max)};
        calls.problem(fmt::format("node {} is not fenced: {}", name, what.text));
    }
    for (const done_function& each : std::exchange(job.waiting, {})) {
        each(what);
    }
}

void fencer::parts::over(node_id node) {
    const auto ended = std::move(jobs.at(node));
    jobs.erase(node);
    const bool at_work = std::any_of(jobs.begin(), jobs.end(),
                                     [](const auto& each) { return each.second->own != nullptr; });
    devices.pause(at_work);
    for (done_function& each : ended->waiting) {
        ask(node, std::move(each), {});
    }
}

// --- what others say ---

void fencer::parts::turned_off(const std::string& name) {
    const auto node = node_called(name);
    if (!node) {
        return;
    }
    if (const auto job = jobs.find(*node); job != jobs.end() && job->second->begun) {
        settle(*node, {true, "pacemaker", "turned off by Pacemaker"});
        return;
    }
    off[*node] = clock::now();
    last[*node] = {std::time(nullptr), true, "pacemaker", "turned off by Pacemaker"};
    calls.note(fmt::format("node {} was fenced by Pacemaker", name));
    calls.found_off(*node);
}

bool fencer::parts::is_off(node_id node) const {
    const auto since = off.find(node);
    return since != off.end() && clock::now() - since->second < fresh_max;
}

void fencer::parts::members(const node_set& now) {
    const node_set before = std::exchange(present, now);
    own_access.membership_changed(2 * now.size() > names.size(),
                                  !std::ranges::includes(before, now));
    resume_jobs();
    for (const node_id each : now) {
        if (before.contains(each)) {
            continue;
        }
        off.clear();
        joined = clock::now();
        if (const auto job = jobs.find(each); job != jobs.end() && !job->second->begun) {
            job->second->later.cancel();
            settle(each, {false, {}, "the node rejoined before it was fenced"});
            failed.erase(each);
            over(each);
        }
    }
}

// --- the class itself ---

fencer::fencer(qb_loop_t* loop, plan settings, node_id self, std::map<node_id, std::string> names,
               hooks calls, std::string stonith_client)
    : parts_(std::make_unique<parts>(loop, std::move(settings), self, std::move(names),
                                     std::move(calls), std::move(stonith_client))) {}

fencer::~fencer() = default;

void fencer::check_devices_now() {
    parts_->devices.check_now();
}

void fencer::look_for_pacemaker_devices() {
    if (parts_->cluster_manager) {
        parts_->cluster_manager->look_for_devices();
    }
}

bool fencer::has_device(node_id node) const {
    return parts_->has_device(node);
}

void fencer::fence(node_id node, std::function<void(const outcome&)> done,
                   std::chrono::milliseconds after) {
    parts_->ask(node, std::move(done), after);
}

void fencer::members(const node_set& now) {
    parts_->members(now);
}

static bool works(const method& way, const std::vector<device_facts>& devices) {
    return std::ranges::none_of(devices, [&way](const device_facts& each) {
        return each.is == device_facts::health::broken &&
               std::ranges::count(way.uses, each.name, &device_use::device) != 0;
    });
}

const plan& fencer::settings() const {
    return parts_->settings;
}

fencing_facts fencer::facts() const {
    const parts& given = *parts_;
    fencing_facts all{given.settings.source,
                      given.cluster_manager && given.cluster_manager->runs(),
                      given.devices.facts(),
                      {}};
    if (given.cluster_manager && !given.cluster_manager->complaint().empty()) {
        all.devices.push_back({"pacemaker", "", device_facts::health::broken, std::nullopt,
                               given.cluster_manager->complaint()});
    }
    for (const auto& [id, name] : given.names) {
        node_facts node{id, name, {}, false, given.jobs.contains(id), std::nullopt};
        node.pacemaker = given.cluster_manager && given.cluster_manager->has_device(name);
        if (node.pacemaker) {
            node.pacemaker_devices = given.cluster_manager->devices_for(name);
        }
        if (const fenced_node* const plan = given.plan_of(id)) {
            for (const method& way : plan->methods) {
                node.has_working_method |= works(way, all.devices);
                std::vector<std::string> used;
                std::transform(way.uses.begin(), way.uses.end(), std::back_inserter(used),
                               [](const device_use& each) { return each.device; });
                node.methods.push_back(fmt::format("{}: {}", way.name, fmt::join(used, " ")));
            }
        }
        if (const auto last = given.last.find(id); last != given.last.end()) {
            node.last = last->second;
        }
        all.nodes.push_back(std::move(node));
    }
    return all;
}

} // namespace lockstep::fencing
