#include "simulation/cluster/core_host.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace lockstep::simulation {

namespace effects = daemon::effects;
namespace events = daemon::events;

corosync::cluster_settings cluster_of(arbiter::node_id self, arbiter::node_id nodes) {
    corosync::cluster_settings made;
    made.self = self;
    made.detection = std::chrono::seconds(1);
    made.is_encrypted = true;
    for (arbiter::node_id id = 1; id <= nodes; ++id) {
        made.nodes.push_back({id, "n" + std::to_string(id), {}});
    }
    return made;
}

void core_host::start(std::uint64_t seed) {
    core_ = std::make_unique<daemon::node_core>(daemon::core_start{
        cluster_, member_.disk, notes_, is_standby_, {}, seed, now(), files_on_disk()});
    started();
}

void core_host::stop() {
    core_.reset();
    clients_.clear();
    stopped();
}

const daemon::local_resource* core_host::resource(const std::string& name) const {
    return core_ && core_->resources().all().contains(name)
               ? core_->resources().all().at(name).get()
               : nullptr;
}

void core_host::post(const daemon::event& what) {
    if (!core_) {
        return;
    }
    const bool is_nested = !effects_.empty();
    std::ranges::move(core_->handle(what, now()), std::back_inserter(effects_));
    member_.check_commits();
    for (; !is_nested && !effects_.empty(); effects_.pop_front()) {
        std::visit([this](const auto& each) { carry_out(each); }, effects_.front());
    }
}

daemon::client_number core_host::ask(const daemon::request& what, on_answer answered) {
    const daemon::client_number who = ++last_client_;
    clients_[who] = std::move(answered);
    post(events::request_received{who, what});
    return who;
}

void core_host::give_up(daemon::client_number who) {
    if (clients_.erase(who) != 0) {
        post(events::client_left{who});
    }
}

void core_host::configured(const arbiter::node_set& members) {
    post(events::members_changed{members});
}

void core_host::delivered(arbiter::node_id from, const arbiter::message& what) {
    post(events::message_received{from, what});
}

void core_host::delivered(arbiter::node_id from, const std::any& other) {
    post(events::message_received{from, std::any_cast<const daemon::group_message&>(other)});
}

void core_host::carry_out(const effects::send& order) {
    if (const auto* const of_arbiter = std::get_if<arbiter::message>(&order.what)) {
        member_.broadcast(*of_arbiter);
    } else {
        member_.broadcast_other(order.what);
    }
}

void core_host::carry_out(const effects::run_task& order) {
    using task = effects::run_task::kind;
    if (order.what == task::store_standby || order.what == task::clear_standby) {
        is_standby_ = order.what == task::store_standby;
    }
    post(events::task_ended{order.number, std::string()});
}

void core_host::carry_out(const effects::set_timer& order) {
    const std::uint64_t number = ++timers_set_;
    if (order.when != arbiter::never) {
        call_at(std::max(order.when, now()), [this, number] {
            if (number == timers_set_) {
                post(events::timer_expired{});
            }
        });
    }
}

void core_host::carry_out(const effects::reply& order) {
    if (const auto client = clients_.extract(order.who)) {
        post(events::client_left{order.who});
        if (client.mapped()) {
            client.mapped()(order.what);
        }
    }
}

} // namespace lockstep::simulation
