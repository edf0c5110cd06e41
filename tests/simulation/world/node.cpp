#include "node.hpp"
#include "trace_digest.hpp"

#include <algorithm>
#include <cstdlib>

namespace lockstep::simulation {
namespace {

constexpr std::size_t client_pool_bytes = 4U << 20U;
// Few, so that a start is cheap and that they run out now and then.
constexpr std::size_t application_requests_max = 256;
constexpr std::size_t peer_requests_max = 1024;
constexpr int exit_too_late = 124;

} // namespace

node::node(event_queue& events, random_source& random, network& net, unsigned side,
           const node_settings& settings)
    : node(events, random, side, settings) {
    net_ = &net;
}

node::node(event_queue& events, random_source& random, unsigned side, const node_settings& settings)
    : events_(events), random_(random), side_(side), settings_(settings),
      peer_memory_(allocate(settings.peer_pool_bytes)),
      client_memory_(allocate(client_pool_bytes)) {
    for (volume_number number = 0; number < settings.volumes; ++number) {
        backing_pair made;
        made.data = std::make_shared<disk>(events, random, settings.device_sectors);
        made.data->has_cache = (settings.without_cache >> side & 1U) == 0;
        made.metadata =
            settings.external_metadata ? std::make_shared<disk>(events, random, 4096) : made.data;
        disks_.push_back(made);
    }
    sizes_.resize(settings.volumes);
}

node::~node() {
    if (alive()) {
        crash(false);
    }
}

node::arena node::allocate(std::size_t size) {
    void* got = std::aligned_alloc(4096, size);
    LOCKSTEP_CHECK(got != nullptr);
    return arena(static_cast<std::byte*>(got));
}

void node::start() {
    LOCKSTEP_CHECK(!alive());
    peer_pool_ = std::make_unique<replica::buffer_pool>(
        byte_span(peer_memory_.get(), settings_.peer_pool_bytes));
    client_pool_ =
        std::make_unique<replica::buffer_pool>(byte_span(client_memory_.get(), client_pool_bytes));
    start_engine();
}

void node::start_engine() {
    ++incarnation_;
    awake_at_ = 0;
    sizes_.assign(settings_.volumes, 0);
    cables_.clear();
    if (net_ != nullptr) {
        net_->attach(side_, this);
        cables_[only_peer].net = net_;
        cables_[only_peer].side = side_;
    }
    const auto write_intent = settings_.write_intent.value_or(
        settings_.log_slots_max == UINT32_MAX ? replica::write_intent_policy{}
                                              : replica::write_intent_policy{0});
    resource_ = std::make_unique<replica::resource>(
        name(), *this,
        replica::memory_pools{*peer_pool_, application_requests_max, peer_requests_max, nullptr,
                              settings_.log_slots_max, write_intent, settings_.checksum_blocks_min,
                              settings_.commit_pattern, settings_.remote_log,
                              4 * application_requests_max},
        settings_.resource, settings_.read_lease_ms);
    if (net_ == nullptr) {
        resource_->set_node_id(side_);
        LOCKSTEP_CHECK(resource_->change_resource_options(settings_.resource).ok);
    }
    const volume_number present = settings_.volumes - settings_.volumes_later;
    for (volume_number number = 0; number < present; ++number) {
        LOCKSTEP_CHECK(add_volume(number));
    }
}

replica::outcome node::add_peer(unsigned node_id, network& by) {
    replica::outcome added = resource_->add_peer(node_id);
    if (const auto id = resource_->find_peer(node_id)) {
        cables_[*id].net = &by;
        cables_[*id].side = side_ < node_id ? 0 : 1;
        by.attach(cables_[*id].side, this, *id);
    }
    return added;
}

void node::probe_device(volume_number volume, std::uint64_t /*offset*/) {
    const replica_scope scope(false);
    events_.after(random_.below(3'000'000),
                  [this, volume, is_closed = !device_in_use, life = incarnation_] {
                      if (life == incarnation_ && !probes_hang) {
                          resource_->device_probed(volume, is_closed, 0);
                      }
                  });
}

void node::search_writer(volume_number volume) {
    const replica_scope scope(false);
    const bool has_writer = device_in_use && !has_only_readers;
    events_.after(2'000'000, [this, volume, has_writer, life = incarnation_] {
        if (life == incarnation_ && !probes_hang) {
            resource_->writer_searched(volume, has_writer);
        }
    });
}

void node::demote_by_force() {
    const replica_scope scope(false);
    events_.after(1'000'000, [this, life = incarnation_] {
        if (life == incarnation_) {
            device_in_use = false;
            resource_->secondary_with_errors([](const replica::outcome&) {});
        }
    });
}

void node::crash(bool noticed) {
    note_.clear();
    end_program(noticed, &disk::crash);
}

void node::lose_cache() {
    LOCKSTEP_CHECK(!alive());
    note_.clear();
    crash_disks(&disk::crash);
}

void node::kill() {
    end_program(true, &disk::orphan);
}

void node::crash_disks(void (disk::*how)()) {
    for (auto& each : disks_) {
        ((*each.data).*how)();
        if (each.metadata != each.data) {
            ((*each.metadata).*how)();
        }
    }
}

void node::end_engine(bool noticed, void (disk::*its_disks)()) {
    LOCKSTEP_CHECK(alive());
    ++incarnation_;
    for (auto& [id, each] : cables_) {
        if (each.net != nullptr) {
            each.net->crash(each.side, noticed);
        }
    }
    crash_disks(its_disks);
    resource_.reset();
    helpers_open_.clear();
}

void node::end_program(bool noticed, void (disk::*its_disks)()) {
    end_engine(noticed, its_disks);
    auto lost = std::move(clients_);
    clients_.clear();
    for (auto& [io, request] : lost) {
        if (on_abandoned) {
            on_abandoned(*request);
        }
    }
    lost.clear();
    if (on_service_changed) {
        on_service_changed();
    }
    peer_pool_.reset();
    client_pool_.reset();
}

format::placement node::where_metadata_is() const {
    return {settings_.external_metadata ? format::placement_kind::flex_external
                                        : format::placement_kind::internal,
            0};
}

metadata_place node::metadata_at(volume_number volume) {
    const metadata_place end{&metadata_disk(volume), where_metadata_is(),
                             data_disk(volume).sectors(), settings_.v09_bitmaps, net_ == nullptr};
    metadata_place found = end;
    const auto& before = grown_from_[volume];
    for (auto known = before.rbegin(); known != before.rend() && !has_metadata(found); ++known) {
        found.data_sectors = *known;
    }
    return before.empty() || has_metadata(found) ? found : end;
}

void node::replace_disk(volume_number volume) {
    data_disk(volume).replace();
    metadata_disk(volume).replace();
    grown_from_.erase(volume);
    create_metadata(metadata_at(volume));
}

std::uint64_t node::data_sectors(volume_number volume) {
    const auto layout =
        format::lay_out(where_metadata_is(), metadata_disk(volume).sectors() * 512,
                        data_disk(volume).sectors() * 512, {}, std::max(settings_.v09_bitmaps, 1U));
    LOCKSTEP_CHECK(layout.has_value());
    return layout->data_sectors_max;
}

void node::attach(volume_number volume, replica::on_outcome done) {
    if (state(volume).disk != state::disk::diskless) {
        done({});
        return;
    }
    if (metadata_disk(volume).under_way() == 0) {
        const metadata_place known = metadata_at(volume);
        if (known.data_sectors != data_disk(volume).sectors()) {
            follow_growth(known, data_disk(volume).sectors());
        }
        apply_activity_log(metadata_at(volume));
    }
    options::disk_options wanted = settings_.disk;
    if (const auto changed = size_option.find(volume); changed != size_option.end()) {
        wanted.size_sectors = changed->second;
    }
    resource_->attach(volume, properties_now(volume), wanted, std::move(done));
}

std::optional<replica::disk_properties> node::measure_disk(volume_number volume) {
    return properties_now(volume);
}

replica::disk_properties node::properties_now(volume_number volume) {
    replica::disk_properties properties;
    properties.data_sectors = data_disk(volume).sectors();
    properties.metadata_sectors = metadata_disk(volume).sectors();
    properties.logical_block_bytes = settings_.block_bytes;
    properties.can_discard = true;
    properties.discard_unit = settings_.discard_unit;
    properties.zeroes_may_change = settings_.zeroes_may_change;
    properties.has_write_cache = (settings_.reporting_no_cache >> side_ & 1U) == 0;
    properties.internal_metadata = !settings_.external_metadata;
    properties.where = settings_.external_metadata ? replica::disk_properties::placement::flexible
                                                   : replica::disk_properties::placement::internal;
    if (settings_.node_id) {
        properties.node_id = *settings_.node_id + side_;
        properties.peer_node_id = *settings_.node_id + 1 - side_;
    }
    if (net_ == nullptr) {
        properties.node_id = side_;
        properties.peer_node_id = status().peers[only_peer].node_id;
    }
    return properties;
}

replica::outcome node::connect(bool discard_my_data) {
    replica::connect_arguments arguments;
    arguments.net = settings_.net;
    arguments.discard_my_data = discard_my_data;
    if (settings_.node_id) {
        arguments.node_ids = {*settings_.node_id + side_, *settings_.node_id + 1 - side_};
    }
    return peer().connect(arguments);
}

replica::buffer_ref node::client_buffer(std::uint32_t size) {
    return client_pool_->allocate(size);
}

void node::submit(std::unique_ptr<client_request> request) {
    replica::io_request& io = request->io;
    request->serial = ++submitted_;
    clients_.emplace(&io, std::move(request));
    const replica_scope scope(true);
    resource_->submit(io);
}

void node::io_done(replica::io_request& request, int error) {
    const replica_scope scope(false);
    trace({events_.now(), side_, request.offset, static_cast<std::uint64_t>(error)});
    // Reported at once to the model: a crash right after it must not take it back. The memory of
    // the request goes with the event after this one.
    const auto found = clients_.find(&request);
    LOCKSTEP_CHECK(found != clients_.end());
    std::shared_ptr<client_request> ended = std::move(found->second);
    clients_.erase(found);
    if (ended->done) {
        ended->done(*ended, error);
    }
    ended->io.buffer.reset();
    events_.after(0, [ended] {});
}

instant node::deadline() const {
    const instant due = alive() ? resource_->next_deadline() : replica::never;
    return due == replica::never ? due : std::max(due + slept_, awake_at_);
}

void node::stand_still(instant time, bool asleep) {
    awake_at_ = events_.now() + time;
    if (asleep) {
        events_.at(awake_at_, [this, time] { slept_ += time; });
    }
}

void node::expire() {
    const replica_scope scope(true);
    resource_->expire();
}

void node::submit(replica::disk_request& request) {
    const replica_scope scope(false);
    disk& device = request.device == replica::backing::data ? data_disk(request.volume)
                                                            : metadata_disk(request.volume);
    const bool has_data = request.op == replica::disk_request::operation::write;
    trace({events_.now(), side_, static_cast<std::uint64_t>(request.op), request.offset,
           request.size, request.fua ? 1U : 0U},
          {request.memory, has_data ? request.size : 0});
    if (passes_rollback_gate(request)) {
        device.submit(request, *this, incarnation_);
    }
}

void node::disk_done(std::uint64_t life, replica::disk_request& done, int error) {
    if (life == incarnation_ &&
        !put_off([this, life, &done, error] { disk_done(life, done, error); })) {
        const replica_scope back(true);
        resource_->disk_done(done, error);
    }
}

void node::run_helper(const replica::helper_call& call) {
    const replica_scope scope(false);
    ++helpers_called[call.name];
    helper_calls.push_back(call);
    helpers_open_.insert(call.id);
    if (!call.unlimited) {
        limit_helper(call.id);
    }
    if (on_helper && on_helper(call)) {
        return;
    }
    auto found = helper_answers.find(call.name);
    if (found == helper_answers.end() && call.name == "fence-disk") {
        found = helper_answers.find("fence-peer"); // the same handler
    }
    const helper_answer answer = found != helper_answers.end() ? found->second : helper_answer{};
    if (!answer.hangs) {
        end_helper_after(answer.delay, call.id, answer.exit_code);
    }
}

void node::limit_helper(std::uint64_t id) {
    const replica_scope scope(false);
    end_helper_after(helper_limit, id, exit_too_late);
}

void node::end_helper_after(instant delay, std::uint64_t id, int exit_code) {
    events_.after(delay, [this, id, exit_code, incarnation = incarnation_] {
        if (incarnation != incarnation_) {
            return;
        }
        if (exit_code == exit_too_late && helpers_open_.contains(id) && on_helper_killed) {
            on_helper_killed(id);
        }
        end_helper(id, exit_code);
    });
}

void node::end_helper(std::uint64_t id, int exit_code) {
    const auto again = [this, id, exit_code, incarnation = incarnation_] {
        answer_helper(incarnation, id, exit_code);
    };
    if (!put_off(again) && helpers_open_.erase(id) != 0) {
        const replica_scope back(true);
        resource_->helper_done(id, exit_code);
    }
}

void node::answer_helper(std::uint64_t incarnation, std::uint64_t id, int exit_code) {
    if (alive() && incarnation == incarnation_) {
        end_helper(id, exit_code);
    }
}

void node::show_minor_busy(std::uint32_t minor, bool busy) {
    if (busy) {
        shown_busy.insert(minor);
    } else {
        shown_busy.erase(minor);
    }
}

void node::changed() {
    const replica_scope scope(false);
    if (on_service_changed && resource_ != nullptr) {
        on_service_changed();
    }
    if (on_changed && resource_ != nullptr) {
        on_changed();
    }
}

void node::log(replica::log_level, std::string_view text) {
    const replica_scope scope(false);
    trace({events_.now(), side_}, std::as_bytes(std::span(text)));
    if (on_log) {
        on_log(side_, text);
    }
}

} // namespace lockstep::simulation
