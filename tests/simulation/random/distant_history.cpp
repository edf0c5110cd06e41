// A pair or a mesh whose last node is asynchronous. The local site bursts, fails over and grows,
// and is destroyed at a random moment. The distant node then takes over, and the old site returns.
// takeover_checker judges the distant copy after each event.
#include <fmt/format.h>

#include "kernel/replica/api/timers.hpp"
#include "kernel/state/generation.hpp"
#include "random_run.hpp"
#include "simulation/world/faults.hpp"
#include "simulation/world/mesh_world.hpp"
#include "simulation/world/takeover.hpp"

namespace lockstep::simulation {
namespace {

using replica::milliseconds;
using replica::on_outcome;
using replica::outcome;
using replica::seconds;
using state::copy_state;

mesh_settings distant_settings(const run_options& options) {
    random_source random(~options.seed);
    mesh_settings made;
    made.verbose = options.verbose;
    made.disks = options.mesh ? 3 : 2;
    made.distant_protocol = options::protocol::a;
    made.distant_congestion = random.percent(70)   ? options::on_congestion::pull_ahead
                              : random.percent(70) ? options::on_congestion::block
                                                   : options::on_congestion::disconnect;
    node_settings& each = made.each;
    each.resource.quorum = options.mesh ? options::node_count::majority : options::node_count::off;
    each.resource.on_no_quorum = options::on_no_data::suspend_io;
    each.volumes = static_cast<volume_number>(random.percent(20) ? 1 : random.between(2, 3));
    each.device_sectors = 320;
    each.external_metadata = random.percent(20);
    each.disk.resync_rate_kib = random.percent(50) ? 300 : 100'000;
    each.net.csums_alg = random.percent(20) ? "crc32c" : "";
    each.net.congestion_fill_sectors = 8 * static_cast<std::uint32_t>(random.between(4, 16));
    return made;
}

class distant_history : public mesh_world {
public:
    explicit distant_history(const run_options& options)
        : mesh_world(options.seed, distant_settings(options)), distant_(size() - 1) {}

    run_result run(std::uint32_t steps) {
        using step = void (distant_history::*)();
        constexpr auto kinds = std::to_array<std::pair<const char*, step>>({
            {"burst", &distant_history::burst},
            {"burst", &distant_history::burst},
            {"link fault", &distant_history::disturb_link},
            {"link fault", &distant_history::disturb_link},
            {"distant fault", &distant_history::disturb_distant_node},
            {"local crash", &distant_history::crash_local_node},
            {"move", &distant_history::move_primary},
            {"grow", &distant_history::grow},
            {"distant disk", &distant_history::disturb_distant_disk},
            {"local disk", &distant_history::replace_local_disk},
            {"mend", &distant_history::mend},
            {"mend", &distant_history::mend},
            {"calm", &distant_history::calm_down},
        });
        begin();
        for (auto left = steps != 0 ? steps : random.between(1, 12); left > 0 && failure().empty();
             --left) {
            const auto& [name, act] = kinds.at(random.below(kinds.size()));
            say(fmt::format("== {}", name));
            (this->*act)();
            work();
        }
        if (failure().empty() && lose_site() && random.percent(50)) {
            bring_site_back();
        }
        result_.failure = failure();
        result_.requests = completed();
        result_.settings = fmt::format("{} disks, {} volumes, on-congestion {}", size(), volumes(),
                                       static_cast<int>(settings.distant_congestion));
        return result_;
    }

private:
    unsigned any_local() { return static_cast<unsigned>(random.below(distant_)); }
    volume_number any_volume() { return static_cast<volume_number>(random.below(volumes())); }
    bool has_primary() const { return is_primary(primary_); }
    copy_state copy() { return engine(distant_).copy().state; }

    void expect(const char* what, const std::function<bool()>& condition) {
        for (const instant end = events.now() + seconds(120); failure().empty() && !condition();
             run_for(milliseconds(300))) {
            if (events.now() > end) {
                fail_with(fmt::format("not reached: {}{}", what, describe()));
            }
        }
    }

    void begin() {
        checker_.excuse(copy_state::first_sync);
        if (random.percent(10)) {
            nodes[distant_]->rollback_blocks_max = random.between(1, 20);
        }
        // Only a slow link has a backlog, which a replica set can overtake.
        const bool is_slow = random.percent(50);
        for (unsigned id = 0; id < distant_ && is_slow; ++id) {
            between(id, distant_).faults.data_bytes_per_second = 1024 * random.between(150, 2000);
        }
        mend();
        run_for(milliseconds(500));
        for (model& each : models) {
            each.zeroes_before(nodes[0]->device_size(0));
        }
        await([&](const on_outcome& done) { engine(0).primary(true, done); });
        if (random.percent(90)) {
            calm_down();
        }
    }

    void write_some(volume_number volume, std::uint64_t count) {
        for (; count > 0 && has_primary() && nodes[primary_]->requests_open() < 30; --count) {
            checker_.write(primary_, volume,
                           random.below(nodes[primary_]->device_size(volume) / 8));
        }
    }

    // It often ends just after a change of state.
    void work() {
        const std::uint64_t goal =
            random.percent(50) ? changes + random.between(1, 40) : UINT64_MAX;
        const instant pause = milliseconds(random.percent(50) ? 3 : random.percent(50) ? 30 : 300);
        for (auto turns = random.between(1, 15); turns > 0 && changes < goal; --turns) {
            promote_if_needed();
            const volume_number volume = any_volume();
            write_some(volume, random.between(1, 3));
            run_until([&] { return changes >= goal; }, random.below(pause));
        }
    }

    void promote_if_needed() {
        if (!has_primary() && nodes[primary_]->alive() && !has_open_commands()) {
            engine(primary_).primary(false, tracked(primary_));
            ++result_.promotions;
        }
    }

    void burst() {
        const volume_number volume = any_volume();
        for (unsigned id = 0; id < distant_; ++id) {
            between(id, distant_).faults.delay_max = random.between(1, 40) * millisecond;
        }
        for (auto turns = random.between(2, 8); turns > 0; --turns) {
            write_some(volume, 5);
            write_some(any_volume(), 1);
            run_for(random.below(milliseconds(6)));
        }
    }

    void disturb_link() {
        constexpr std::array kinds{"cut off", "cut off", "cut", "flap", "break", "hold up"};
        const char* const kind = kinds.at(random.below(kinds.size()));
        faults_.cause(kind, distant_, any_local());
        if (random.percent(40)) {
            for (int turn = 0; turn < 8; ++turn) {
                write_some(any_volume(), 2);
                run_for(milliseconds(400));
            }
            faults_.mend_links(distant_);
        }
    }

    void disturb_distant_node() {
        constexpr std::array kinds{"crash", "reboot", "kill", "disk is slow", "flushes are slow"};
        if (nodes[distant_]->alive()) {
            const char* const kind = kinds.at(random.below(kinds.size()));
            faults_.cause(kind, distant_, any_local());
        }
    }

    void disturb_distant_disk() {
        const volume_number volume = any_volume();
        if (!nodes[distant_]->alive()) {
            return;
        }
        if (random.percent(30)) {
            engine(distant_).invalidate(volume, tracked(distant_));
            return;
        }
        checker_.excuse(copy_state::disk_was_missing);
        if (random.percent(50)) {
            checker_.excuse(copy_state::first_sync);
            replace_disk(distant_, volume);
        } else {
            detach(distant_, volume);
            work();
        }
        adjust(distant_);
    }

    bool detach(unsigned id, volume_number volume) {
        const bool is_forced = random.percent(30);
        return await([&](const on_outcome& done) { engine(id).detach(volume, is_forced, done); })
            .ok;
    }

    void replace_disk(unsigned id, volume_number volume) {
        node& owner = *nodes[id];
        if (!detach(id, volume)) {
            return;
        }
        run_until([&] {
            return owner.data_disk(volume).under_way() + owner.metadata_disk(volume).under_way() ==
                   0;
        });
        owner.replace_disk(volume);
    }

    // Local faults come one at a time, so the local site never loses an acknowledged write.
    bool is_local_site_whole() const {
        bool is_whole = has_primary() && !has_open_commands();
        for (unsigned id = 0; id < distant_; ++id) {
            for (volume_number volume = 0; volume < volumes() && id != primary_; ++volume) {
                is_whole = is_whole && nodes[id]->alive() && sees_in_sync(primary_, id, volume) &&
                           sees_in_sync(id, primary_, volume);
            }
        }
        return is_whole;
    }

    void replace_local_disk() {
        if (distant_ > 1 && is_local_site_whole()) {
            replace_disk(1 - primary_, any_volume());
            adjust(1 - primary_);
        }
    }

    void crash(unsigned id) {
        node& lost = *nodes[id];
        for (volume_number volume = 0; volume < volumes() && id != distant_; ++volume) {
            lost.data_disk(volume).write_back();
        }
        if (lost.alive()) {
            lost.crash(random.percent(50));
            ++result_.crashes;
        }
    }

    void crash_local_node() {
        if (is_local_site_whole()) {
            const unsigned id = any_local();
            crash(id);
            primary_ = distant_ > 1 ? 1 - id : 0;
        }
    }

    void move_primary() {
        if (is_local_site_whole()) {
            run_until([this] { return quiet(); }, seconds(1));
            engine(primary_).secondary(tracked(primary_));
            run_until([this] { return !has_open_commands(); });
            primary_ = has_primary() ? primary_ : any_local();
        }
    }

    void grow() {
        const volume_number volume = any_volume();
        if (!is_local_site_whole() || (random.percent(70) && !wait_in_sync(seconds(3)))) {
            return;
        }
        const std::uint64_t added = random.percent(50) ? 32 : 128;
        for (auto& each : nodes) {
            each->grow_device(volume, each->data_disk(volume).sectors() + added);
        }
        engine(primary_).resize(volume, nodes[primary_]->properties_now(volume), {},
                                tracked(primary_));
    }

    void mend() {
        for (unsigned id = 0; id < size(); ++id) {
            faults_.mend_links(id);
            faults_.mend_disks(id);
            adjust(id);
        }
    }

    bool has_backlog() const {
        return std::ranges::any_of(nodes[primary_]->status().volumes, [this](const auto& each) {
            return each.at[*find_peer(primary_, distant_)].application_in_flight_sectors != 0;
        });
    }

    void calm_down() {
        unsigned calm = 0;
        expect("all in sync, and no undo file", [&] {
            mend();
            promote_if_needed();
            const bool is_calm = is_in_sync() && quiet() && !has_open_commands() && has_primary() &&
                                 !has_backlog() && copy() == copy_state::consistent;
            calm = is_calm ? calm + 1 : 0;
            return calm == 2;
        });
        if (!failure().empty()) {
            return;
        }
        settle();
        checker_.forget_excuses();
        nodes[distant_]->rollback_files_filled = 0;
        if (nodes[primary_]->status().peers[*find_peer(primary_, distant_)].peer_copy.state !=
            copy_state::consistent) {
            fail_with("the Primary does not know that the copy is consistent");
        }
    }

    // False: the takeover was refused.
    bool lose_site() {
        say("== the site is lost");
        for (unsigned id = 0; id < distant_; ++id) {
            crash(id);
        }
        if (random.percent(40)) {
            run_for(random.below(milliseconds(random.percent(50) ? 10 : 3000)));
            crash(distant_);
        }
        faults_.mend_disks(distant_);
        adjust(distant_);
        expect("the loss is noticed", [this] {
            return std::ranges::none_of(nodes[distant_]->status().peers, [](const auto& each) {
                return each.connection >= state::connection::wf_report_params;
            });
        });
        run_for(seconds(1));
        if (!failure().empty() || !checker_.take_over(random.percent(20))) {
            return false;
        }
        if (const std::string wrong = checker_.broken_order(distant_, false); !wrong.empty()) {
            fail_with("after the takeover, " + wrong);
        }
        return failure().empty();
    }

    bool has_write(unsigned id, model::write_id write) {
        sector found;
        nodes[id]->data_disk(0).read_now(0, found);
        return model::identify(0, found.data()) == write;
    }

    // A growth that the distant node has missed is undone, so only its size counts.
    std::string difference_from_distant_node(unsigned id) {
        for (volume_number volume = 0; volume < volumes(); ++volume) {
            std::vector<std::byte> own(nodes[id]->device_size(volume) * sector_bytes);
            std::vector<std::byte> distant(nodes[distant_]->device_size(volume) * sector_bytes);
            nodes[id]->data_disk(volume).read_now(0, own);
            nodes[distant_]->data_disk(volume).read_now(0, distant);
            if (own != distant) {
                return fmt::format("volume {} differs from sector {} on", volume,
                                   (std::ranges::mismatch(own, distant).in1 - own.begin()) /
                                       sector_bytes);
            }
        }
        return {};
    }

    void bring_site_back() {
        checker_.is_paused = true;
        primary_ = distant_;
        const model::write_id later = models[0].next_write();
        write(distant_, 0, 0, 8, true);
        expect("a write after the takeover", [this] { return quiet(); });
        if (random.percent(50)) {
            crash(distant_);
            adjust(distant_);
            await([&](const on_outcome& done) { engine(distant_).primary(true, done); });
        }
        const bool has_new_disks = distant_ > 1 && random.percent(30);
        for (volume_number volume = 0; volume < volumes() && has_new_disks; ++volume) {
            nodes[1]->replace_disk(volume);
        }
        std::vector<unsigned> old_disks;
        for (unsigned id = 0; id < distant_; ++id) {
            if (state::identity(read_superblock(nodes[id]->metadata_at(0)).uuids.current) !=
                state::uuid_just_created) {
                old_disks.push_back(id);
            }
        }
        say("== the site returns");
        for (int turn = 0; turn < 3; ++turn) {
            mend();
            run_for(seconds(2));
        }
        for (const unsigned id : old_disks) {
            if (has_write(id, later)) {
                fail_with(fmt::format("node {} was overwritten without a discard", id));
            }
        }
        say("== the site discards its data");
        for (unsigned id = 0; id < distant_; ++id) {
            for (unsigned other = 0; other < size(); ++other) {
                if (other != id) {
                    await([&](const on_outcome& done) { peer(id, other).disconnect(false, done); });
                    connect(id, other, true);
                }
            }
        }
        expect("all have the data of the takeover", [&] {
            mend();
            return is_in_sync();
        });
        run_for(seconds(1));
        for (unsigned id = 0; id < size(); ++id) {
            const replica::resource_status status = nodes[id]->status();
            const std::string problem =
                !has_write(id, later) ? "it lacks the later write"
                : std::ranges::any_of(status.peers, &replica::peer_status::awaits_discard)
                    ? "it still awaits a discard"
                    : difference_from_distant_node(id);
            if (!problem.empty()) {
                fail_with(
                    fmt::format("node {} has not recovered from the takeover: {}", id, problem));
            }
        }
    }

    unsigned distant_;
    unsigned primary_ = 0; // or the next one
    takeover_checker checker_{*this, distant_};
    faults faults_{*this,
                   random,
                   {.power_off = [this](unsigned id) { crash(id); },
                    .power_on = [this](unsigned id) { adjust(id); },
                    .kill_engine = [this](unsigned id) { nodes[id]->kill(); }}};
    run_result result_;
};

} // namespace

run_result run_distant(const run_options& options) {
    return distant_history(options).run(options.steps);
}

} // namespace lockstep::simulation
