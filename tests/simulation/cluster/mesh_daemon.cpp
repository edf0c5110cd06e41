#include "mesh_daemon.hpp"

#include <fmt/format.h>

namespace lockstep::simulation {

mesh_daemon::mesh_daemon(mesh_world& in, arbiter::test::member& member, mesh_machine& machine)
    : world_(in), member_(member), machine_(machine), id_(member.id() - 1),
      resources_(*member.mind, *this, member.id(), "", std::chrono::seconds(1)) {
    member_.around = this;
    daemon::resource_terms terms;
    terms.arbitration = {resource, member_.id(),         0,   0, 5 * second,
                         false,    machine.link_dropped, true};
    for (unsigned other = 0; other < world_.size(); ++other) {
        if (other != id_) {
            terms.arbitration.mesh.push_back(
                {other + 1, 1U << other, other < world_.settings.disks});
            if (machine.fence) {
                terms.arbitration.fenceable.insert(other + 1);
            }
        }
    }
    terms.policy.by = daemon::promotion::self;
    terms.policy.services.emplace_back().what = promoter::unit_step{"clients"};
    terms.protects = true;
    terms.has_disk = id_ < world_.settings.disks;
    resources_.serve(terms);
    configured(member_.id(), member_.book->members());
}

void mesh_daemon::turn() {
    if (member_.paused) {
        return;
    }
    if (world_.random.percent(60)) {
        read_engine();
    }
    if (daemon::local_resource& served = *resources_.find(resource);
        is_asked_to_demote_ && served.engine()) {
        is_asked_to_demote_ = !served.is_free();
        is_asked_to_demote_ ? served.demote(1) : served.forget(1);
    }
    for (const auto& each : std::exchange(due_, {})) {
        each();
    }
    if (arbiter_wakes_ <= now()) {
        member_.mind->timer();
    }
    if (resources_wake_ <= now()) {
        resources_wake_ = arbiter::never;
        resources_.timer();
    }
    if (world_.random.percent(60)) {
        carry_out_orders();
    }
    if (const auto news = std::exchange(has_news_, false) ? resources_.news() : std::nullopt) {
        member_.broadcast(*news);
    }
}

daemon::explanation mesh_daemon::explain() const {
    return daemon::explain(
        resources_.known_of(resource, [](node_id node) { return fmt::format("n{}", node - 1); }));
}

std::unique_ptr<daemon::services>
mesh_daemon::make_services(const std::string&, const std::vector<promoter::service_step>&) {
    return std::make_unique<node_services>(
        world_.events, world_.random, machine_.services,
        node_services::calls{
            [this] { resources_.find(resource)->services_run(); },
            [this] { resources_.find(resource)->services_stopped(); },
            [this](const auto& how) { resources_.find(resource)->services_failed(how); },
            [this] { resources_.find(resource)->services_synced({}); }});
}

void mesh_daemon::note(const std::string& line) {
    world_.say(fmt::format("n{} lockstepd: {}", id_, line));
}

void mesh_daemon::configured(node_id, const arbiter::node_set& members) {
    resources_.configured(members);
    due_.emplace_back([this] { resources_.look(); });
}

void mesh_daemon::delivered(node_id, node_id from, const arbiter::message& what) {
    if (const auto* const said = std::get_if<arbiter::report>(&what)) {
        resources_.received(from, *said);
    } else {
        resources_.majority_may_differ();
    }
}

void mesh_daemon::hear(const std::string& line) {
    view_.take(status::parse_event_line(line).value(), now());
}

void mesh_daemon::read_engine() {
    const node& engine = *world_.nodes[id_];
    const auto life = engine.alive() ? std::optional(engine.incarnation()) : std::nullopt;
    if (std::exchange(engine_seen_, life) != life) {
        hear(life ? "create resource name:data" : "destroy resource name:data");
        changes_seen_ = 0;
    }
    if (life && std::exchange(changes_seen_, world_.changes) != world_.changes) {
        const replica::resource_status now_is = engine.status();
        const replica::volume_status& volume = now_is.volumes.front();
        hear(fmt::format("change resource name:data role:{}", state::name(now_is.role)));
        hear(fmt::format("change device name:data volume:0 disk:{} quorum:{}",
                         state::name(volume.state.disk), volume.has_quorum ? "yes" : "no"));
        for (const replica::peer_status& each : now_is.peers) {
            const state::peer_part& there =
                volume.at[*world_.engine(id_).find_peer(*each.node_id)].state;
            const char* const link = !each.has_net ? "StandAlone"
                                     : there.connection >= state::connection::wf_report_params
                                         ? "Connected"
                                         : "Connecting";
            hear(fmt::format(
                "change connection name:data peer-node-id:{} connection:{} role:{} gave-up:{}",
                *each.node_id, link, state::name(each.role),
                each.parted == replica::parting::superseded ? "superseded" : "no"));
            hear(fmt::format("change peer-device name:data peer-node-id:{} volume:0 peer-disk:{}",
                             *each.node_id, state::name(there.peer_disk)));
        }
    }
    for (const engines::facts_change& each : view_.changes()) {
        resources_.engine(resource, each.facts);
    }
    resources_.engines_listed();
}

void mesh_daemon::carry_out_orders() {
    if (orders_.empty()) {
        return;
    }
    const node& engine = *world_.nodes[id_];
    if (engine.awake_at() > now()) {
        return;
    }
    if (!under_way_ && engine.alive()) {
        under_way_ = std::make_shared<progress>(progress{engine.incarnation()});
        tell_engine(orders_.front().first);
        return;
    }
    const bool is_lost = !engine.alive() || engine.incarnation() != under_way_->engine;
    if (is_lost || under_way_->open == 0) {
        const engines::command_end how = is_lost ? engines::command_end{} : under_way_->end;
        const auto ended = std::move(orders_.front().second);
        orders_.pop_front();
        under_way_.reset();
        ended(how);
    }
}

void mesh_daemon::tell_engine(engines::command what) {
    const auto counted = [order = under_way_] {
        ++order->open;
        return [order](const replica::outcome& end) {
            --order->open;
            if (!end.ok) {
                order->end = {1, false, end.text};
            }
        };
    };
    switch (what) {
    case engines::command::promote:
        return world_.engine(id_).primary(false, counted());
    case engines::command::demote:
        return world_.engine(id_).secondary(counted());
    case engines::command::demote_with_errors:
        return world_.engine(id_).secondary_with_errors(counted());
    default:
        break;
    }
    for (unsigned other = 0; other < world_.size(); ++other) {
        if (other == id_) {
            continue;
        }
        if (what == engines::command::connect) {
            world_.connect(id_, other);
        } else if (what == engines::command::disconnect) {
            world_.peer(id_, other).disconnect(false, counted());
        } else if (what == engines::command::isolate_primary) {
            if (world_.is_primary(other)) {
                world_.peer(id_, other).disconnect(true, counted());
            }
        } else {
            world_.fail_with("a command that is for a pair");
        }
    }
}

} // namespace lockstep::simulation
