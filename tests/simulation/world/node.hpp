// One machine: a resource on simulated disks, its ports, its clients, its handlers. It can crash
// and be started again over the same disks.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "disk.hpp"
#include "kernel/replica/resource.hpp"
#include "metadata_tools.hpp"
#include "network.hpp"

namespace lockstep::simulation {

using replica::only_peer;
using replica::volume_number;

struct node_settings {
    options::net_options net;
    options::disk_options disk;
    options::resource_options resource;
    bool external_metadata = false;
    bool is_client = false;        // has no disk by design
    std::uint32_t v09_bitmaps = 0; // the metadata have room for so many peers; 0: they are of v08
    std::optional<std::uint32_t> node_id; // of A; B has the next one
    std::uint64_t device_sectors = 0;     // of the data device, with internal metadata
    volume_number volumes = 1;
    volume_number volumes_later = 0; // of them; add_volume() makes them
    std::uint32_t block_bytes = 512; // of the disks
    std::uint32_t discard_unit = 0;  // see disk_properties
    bool zeroes_may_change = false;  // likewise
    // Masks of nodes: their disks have no cache, and they tell the engine so. The second may be
    // wrong, because a cache can be switched on after the attach.
    std::uint32_t without_cache = 0;
    std::uint32_t reporting_no_cache = 0;
    std::uint32_t peer_pool_bytes = 4U << 20U;
    std::uint32_t read_lease_ms = 500;
    std::uint32_t log_slots_max = UINT32_MAX;
    // By default the shipped one, except with few slots: marks would hide what the log must do.
    std::optional<replica::write_intent_policy> write_intent;

    std::uint32_t checksum_blocks_min = 16384;
    std::uint8_t commit_pattern = replica::default_commit_pattern;
    replica::remote_log_policy remote_log;

    // For --caches. `disk-flushes no` is right only where no disk loses its cache.
    void draw_caches(random_source& random) {
        const auto any_nodes = [&random] { return static_cast<std::uint32_t>(random.below(64)); };
        without_cache = random.percent(40) ? ~0U : any_nodes();
        reporting_no_cache = random.percent(60) ? without_cache | any_nodes() : any_nodes();
        disk.disk_flushes = without_cache != ~0U || random.percent(50);
    }

    // For --large: a small device behaves like one that is much larger than the activity log.
    void act_large(random_source& random) {
        disk.al_extents = options::disk_options{}.al_extents;
        log_slots_max = 2;
        checksum_blocks_min = 1;
        remote_log = {1, 4};
        write_intent = {1, replica::milliseconds(random.between(1, random.percent(50) ? 20 : 900))};
    }
};

// How a handler ends.
struct helper_answer {
    int exit_code = 0;
    instant delay = 10'000'000;
    bool hangs = false;
};

// A request of a client and what becomes of it.
struct client_request {
    replica::io_request io;
    std::uint64_t tag = 0;    // the caller's
    std::uint64_t serial = 0; // the node's
    std::function<void(client_request&, int error)> done;
};

// Tells whether the code that runs is the replica's own: true from a call into it on, false while
// it is inside one of its ports.
class replica_scope {
public:
    explicit replica_scope(bool inside) : outer_(std::exchange(now_, inside)) {}
    ~replica_scope() { now_ = outer_; }
    replica_scope(const replica_scope&) = delete;
    replica_scope& operator=(const replica_scope&) = delete;

    static bool inside() { return now_; }

private:
    static inline bool now_ = false;
    bool outer_;
};

// One end of a network.
struct cable final : replica::link_ports {
    network* net = nullptr;
    unsigned side = 0;

    void open_link(const options::net_options&) override {
        const replica_scope scope(false);
        net->open(side);
    }
    void close_link() override {
        const replica_scope scope(false);
        net->close(side);
    }
    void want_send(channel which) override {
        const replica_scope scope(false);
        net->want_send(side, which);
    }
    void set_send_buffer(std::uint64_t bytes) override { net->send_buffers.at(side) = bytes; }
    std::uint64_t buffered_bytes() const override { return net->buffered_bytes(side); }
    void want_receive(channel which) override {
        const replica_scope scope(false);
        net->want_receive(side, which);
    }
};

class node final : public replica::ports, private disk_user {
public:
    node(event_queue& events, random_source& random, network& net, unsigned side,
         const node_settings& settings);
    // Of a mesh: `side` is its node id, and it has no peer before add_peer().
    node(event_queue& events, random_source& random, unsigned side, const node_settings& settings);
    ~node() override;

    unsigned side() const { return side_; }
    const char* name() const { return side_ == 0 ? "alpha" : "beta"; }
    bool alive() const { return resource_ != nullptr; }
    // Starts the program: volumes exist, nothing is attached or connected.
    void start();
    // Power is lost. `noticed`: the peer's sockets hear of it.
    void crash(bool noticed);
    // The program alone is killed: what is under way on the disks goes on, what they have cached
    // stays, and the peer's sockets hear of it.
    void kill();
    // The same, and the next one takes its place at once, and gets the open requests again;
    // `killed` is called in between. False, and nothing happens: no next one could.
    // `started` gives the new engine of a mesh its peers.
    bool replace_engine(const std::function<void()>& killed = {},
                        const std::function<void()>& started = {});
    // Its machine loses power, and no engine ran.
    void lose_cache();

    replica::resource& machine() { return *resource_; }
    replica::peer_handle peer(replica::peer_id id = only_peer) const { return resource_->peer(id); }
    replica::outcome add_peer(unsigned node_id, network& by);
    replica::resource_status status() const { return resource_->status(); }
    const char* broken_invariant() const {
        return alive() ? resource_->broken_invariant() : nullptr;
    }
    // What of it changes most often; cheap enough to be asked after each event.
    state::volume_state state(volume_number volume = 0) const { return peer().state_of(volume); }

    // Commands with the administrator's habits: apply-al before attach.
    bool add_volume(volume_number volume) {
        return resource_->add_volume(volume, volume, settings_.is_client).ok;
    }
    void attach(volume_number volume, replica::on_outcome done);
    replica::outcome connect(bool discard_my_data = false);

    replica::buffer_ref client_buffer(std::uint32_t size);
    void submit(std::unique_ptr<client_request> request);
    std::size_t requests_open() const { return clients_.size(); }

    // The next deadline of the program, and its running.
    instant deadline() const;
    void expire();

    disk& data_disk(volume_number volume) { return *disks_[volume].data; }
    disk& metadata_disk(volume_number volume) { return *disks_[volume].metadata; }
    // Where it is: of a device that has grown perhaps where its end was.
    metadata_place metadata_at(volume_number volume);
    replica::disk_properties properties_now(volume_number volume);
    std::uint64_t data_sectors(volume_number volume);
    // The backing device becomes larger, and nobody tells the program.
    void grow_device(volume_number volume, std::uint64_t sectors) {
        grown_from_[volume].push_back(data_disk(volume).sectors());
        data_disk(volume).grow(sectors);
    }
    // An empty disk with new metadata takes the place of a detached one.
    void replace_disk(volume_number volume);
    node_settings& settings() { return settings_; }
    // The option `size` of a volume whose configuration says something else than the settings.
    std::map<volume_number, std::uint64_t> size_option;
    // What clients see as the device's end.
    std::uint64_t device_size(volume_number volume) const { return sizes_[volume]; }
    std::map<std::string, helper_answer> helper_answers;
    // Takes a call over: to be answered by answer_helper(), in this life of the node or not at all.
    std::function<bool(const replica::helper_call&)> on_helper;
    void answer_helper(std::uint64_t incarnation, std::uint64_t id, int exit_code);
    std::uint64_t incarnation() const { return incarnation_; }
    std::map<std::string, unsigned> helpers_called;
    std::vector<replica::helper_call> helper_calls;
    // A handler that hangs ends by itself only so: with this code, and unless it is too late.
    void end_helper(std::uint64_t id, int exit_code);
    // The time limit of handlers.
    instant helper_limit = 300'000'000'000;
    bool device_in_use = false;
    bool has_only_readers = false; // while the device is in use
    bool probes_hang = false;
    unsigned caches_dropped = 0;
    unsigned disks_released = 0;
    // The undo file of a rollback point. It survives a crash.
    struct rollback_file {
        std::uint64_t id = 0;
        std::uint64_t sectors = 0;
        disk::image blocks{};
        // The gate belongs to one attach of one engine.
        std::uint64_t open_in_life = 0;
        bool is_full = false;
        std::vector<replica::disk_request*> held{};
    };
    std::map<volume_number, rollback_file> rollback_files;
    std::uint64_t rollback_blocks_max = UINT32_MAX;
    unsigned rollback_files_filled = 0;
    state::role told_role = state::role::secondary;
    // Minors that sync: of other resources of this machine, and our own.
    std::set<std::uint32_t> busy_elsewhere;
    bool others_resync = false; // they have all turns on the disk
    bool has_turn = false;
    std::set<std::uint32_t> shown_busy;
    // Called for each line of the log, if set.
    std::function<void(unsigned side, std::string_view text)> on_log;
    std::function<void(client_request&)> on_abandoned; // a crash took it
    std::function<void()> on_changed;
    // Before that, and when the engine ends without a successor.
    std::function<void()> on_service_changed;
    std::function<void(std::uint64_t id)> on_helper_killed; // it took too long

    // Events of the network.
    void link_established(bool resolve_conflicts, replica::peer_id id = only_peer) {
        const replica_scope scope(true);
        peer(id).link_established(resolve_conflicts);
    }
    void link_lost(channel which, int error, replica::peer_id id = only_peer) {
        const replica_scope scope(true);
        peer(id).link_lost(which, error);
    }
    std::size_t receive(channel which, const_byte_span bytes, replica::peer_id id = only_peer) {
        const replica_scope scope(true);
        return peer(id).receive(which, bytes);
    }
    void received_in_place(channel which, std::size_t count, replica::peer_id id = only_peer) {
        const replica_scope scope(true);
        peer(id).received_in_place(which, count);
    }
    void sent(channel which, std::size_t bytes, replica::peer_id id = only_peer) {
        const replica_scope scope(true);
        peer(id).sent(which, bytes);
    }

    // The machine does nothing for a while: a stopped process, a paused guest. Its disks and its
    // network go on, and it hears of everything when it wakes. `asleep`: suspended, so that the
    // clock of its events stands still as well. No commands and clients' requests meanwhile.
    void stand_still(instant time, bool asleep = false);
    instant awake_at() const { return awake_at_; }
    // Puts `action` off while the machine stands still; false: it does not.
    template <class Action>
    bool put_off(Action&& action) {
        if (events_.now() >= awake_at_) {
            return false;
        }
        events_.at(awake_at_, std::forward<Action>(action));
        return true;
    }

    // --- ports ---
    instant now() const override { return events_.now() - slept_; }
    instant lease_time() const override { return events_.now(); }
    std::uint64_t unix_time() const override {
        return 1 + events_.now() / replica::nanoseconds_per_second;
    }
    void save_before_overwriting(volume_number, std::uint64_t, const replica::bitmap&) override {}
    std::uint64_t save_for_rollback(volume_number volume, std::uint64_t id, std::uint64_t sectors,
                                    bool is_new) override;
    void stop_saving(volume_number volume) override;
    std::uint64_t random_number() override { return random_.next(); }
    void submit(replica::disk_request& request) override;
    void release_disk(volume_number volume) override;
    std::optional<replica::disk_properties> measure_disk(volume_number volume) override;
    replica::link_ports& link_to(replica::peer_id id) override { return cables_[id]; }
    void io_done(replica::io_request& request, int error) override;
    bool in_use(volume_number) override { return device_in_use; }
    void size_changed(volume_number volume, std::uint64_t sectors) override {
        sizes_[volume] = sectors;
    }
    void probe_device(volume_number volume, std::uint64_t offset) override;
    void search_writer(volume_number volume) override;
    void drop_cache(volume_number) override { ++caches_dropped; }
    void role_changed(state::role now) override { told_role = now; }
    void demote_by_force() override;
    bool minor_is_busy(std::uint32_t minor) override { return busy_elsewhere.contains(minor); }
    void show_minor_busy(std::uint32_t minor, bool busy) override;
    bool take_resync_turn(volume_number, bool) override { return has_turn = !others_resync; }
    void end_resync_turn(volume_number) override { has_turn = false; }
    void keep_note(const std::string& text) override { note_ = text; }
    std::string kept_note() override { return note_; }
    void run_helper(const replica::helper_call& call) override;
    void limit_helper(std::uint64_t id) override;
    void changed() override;
    void log(replica::log_level level, std::string_view text) override;

private:
    struct backing_pair {
        std::shared_ptr<disk> data;
        std::shared_ptr<disk> metadata;
    };
    struct released {
        void operator()(std::byte* memory) const noexcept { std::free(memory); }
    };
    using arena = std::unique_ptr<std::byte, released>;

    arena allocate(std::size_t size);
    bool passes_rollback_gate(replica::disk_request& request);
    void start_engine();
    void end_engine(bool noticed, void (disk::*its_disks)());
    bool has_sound_disks();
    void attach_at_once(volume_number volume);
    void submit_again();
    void crash_disks(void (disk::*how)());
    void end_program(bool noticed, void (disk::*its_disks)());
    format::placement where_metadata_is() const;
    void end_helper_after(instant delay, std::uint64_t id, int exit_code);
    void disk_done(std::uint64_t life, replica::disk_request& done, int error) override;

    event_queue& events_;
    random_source& random_;
    network* net_ = nullptr; // of a pair
    std::map<replica::peer_id, cable> cables_;
    unsigned side_;
    node_settings settings_;
    std::vector<backing_pair> disks_;
    std::vector<std::uint64_t> sizes_;
    std::map<volume_number, std::vector<std::uint64_t>> grown_from_; // oldest first
    std::uint64_t incarnation_ = 0;
    std::uint64_t submitted_ = 0;
    instant awake_at_ = 0;
    instant slept_ = 0;
    std::string note_; // until power is lost
    arena peer_memory_;
    arena client_memory_;
    std::unique_ptr<replica::buffer_pool> peer_pool_;
    std::unique_ptr<replica::buffer_pool> client_pool_;
    std::map<replica::io_request*, std::unique_ptr<client_request>> clients_;
    std::set<std::uint64_t> helpers_open_; // of this incarnation
    std::unique_ptr<replica::resource> resource_;
};

} // namespace lockstep::simulation
