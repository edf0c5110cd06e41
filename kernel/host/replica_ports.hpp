// replica::ports on the real world: the loop's time, the disks, the link, the keeper, the log.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <memory>

#include "kernel/host/event_loop.hpp"
#include "kernel/host/fault_injection.hpp"
#include "kernel/host/helper_calls.hpp"
#include "kernel/host/log_queue.hpp"
#include "kernel/host/rate_limit.hpp"
#include "kernel/host/replica_link.hpp"
#include "kernel/host/resync_marks.hpp"
#include "kernel/host/resync_turns.hpp"
#include "kernel/host/run_note.hpp"
#include "kernel/host/volume_disks.hpp"
#include "kernel/replica/api/io_request.hpp"
#include "kernel/replica/api/ports.hpp"
#include "kernel/replica/resource.hpp"

namespace lockstep::host {

// What is above the host: front ends and clients of the engine. None may call into the resource
// from inside, but for io_done(), which is called from the loop.
class port_hooks {
public:
    virtual ~port_hooks() = default;
    virtual void io_done(replica::io_request& request, int error) = 0;
    virtual bool in_use(replica::volume_number volume) = 0;
    virtual void probe_device(replica::volume_number volume, std::uint64_t offset) = 0;
    virtual void search_writer(replica::volume_number volume) = 0;
    virtual void drop_cache(replica::volume_number volume) = 0;
    virtual void size_changed(replica::volume_number volume) = 0;
    virtual void metadata_moved(replica::volume_number volume) = 0;
    virtual void role_changed() = 0;
    virtual void demote_by_force() = 0;
    virtual void disk_released(replica::volume_number volume) = 0;
    virtual void changed() = 0;
    virtual helper_facts facts_for_helper(const replica::helper_call& call) = 0;
    virtual void helper_called(const replica::helper_call& call) = 0;
    virtual void helper_ended(const replica::helper_call& call, int exit_code) = 0;
};

class replica_ports final : public replica::ports, private deadline_source {
public:
    struct parts {
        event_loop& loop;
        keeper& companion;
        class claims& claims;
        log_queue& log;
        volume_disks::settings disks;
        helper_settings helpers;
        fault_settings faults;
        std::string note; // path of the file for keep_note()
    };

    replica_ports(const parts& use, port_hooks& hooks);
    ~replica_ports() override;

    // The resource was made with these ports; from now on its events are delivered.
    void connect_to(replica::resource& resource);
    // No more events. The link is closed; disks are left to end by themselves.
    void disconnect();

    std::uint64_t disk_errors(replica::volume_number volume) { return disk_errors_[volume]; }
    helper_calls& helpers() { return helpers_; }
    run_note& note() { return note_; }
    volume_disks& disks() { return disks_; }
    peer_link& wire(replica::peer_id peer);
    // After disconnect(): runs the loop until the kernel holds nothing of the links.
    void quiesce_links();
    fault_injection& faults() { return faults_; }

    instant now() const override { return loop_.now(); }
    instant lease_time() const override { return event_loop::clock_with_suspend(); }
    std::uint64_t unix_time() const override;
    void save_before_overwriting(replica::volume_number volume, std::uint64_t sectors,
                                 const replica::bitmap& changed) override;
    std::uint64_t random_number() override;
    void submit(replica::disk_request& request) override;
    std::uint64_t save_for_rollback(replica::volume_number volume, std::uint64_t id,
                                    std::uint64_t sectors, bool is_new) override;
    void stop_saving(replica::volume_number volume) override { disks_.end_rollback(volume); }
    void release_disk(replica::volume_number volume) override;
    std::optional<replica::disk_properties> measure_disk(replica::volume_number volume) override;
    replica::link_ports& link_to(replica::peer_id peer) override;
    void io_done(replica::io_request& request, int error) override;
    bool in_use(replica::volume_number volume) override { return hooks_.in_use(volume); }
    void size_changed(replica::volume_number volume, std::uint64_t sectors) override;
    void metadata_moved(replica::volume_number volume) override { hooks_.metadata_moved(volume); }
    void role_changed(state::role role) override;
    void probe_device(replica::volume_number volume, std::uint64_t offset) override {
        hooks_.probe_device(volume, offset);
    }
    void search_writer(replica::volume_number volume) override { hooks_.search_writer(volume); }
    void drop_cache(replica::volume_number volume) override { hooks_.drop_cache(volume); }
    void demote_by_force() override { hooks_.demote_by_force(); }
    bool minor_is_busy(std::uint32_t minor) override { return marks_.is_busy(minor); }
    void show_minor_busy(std::uint32_t minor, bool busy) override;
    bool take_resync_turn(replica::volume_number volume, bool is_long) override;
    void end_resync_turn(replica::volume_number volume) override { turns_.end(volume); }
    void keep_note(const std::string& text) override { note_.keep(text); }
    std::string kept_note() override { return note_.read(); }
    void run_helper(const replica::helper_call& call) override;
    void limit_helper(std::uint64_t id) override { helpers_.limit(id); }
    void changed() override { hooks_.changed(); }
    void log(replica::log_level level, std::string_view text) override;

private:
    struct ended_requests : deferred {
        explicit ended_requests(replica_ports& of_) : deferred(deliver), of(of_) {}
        static void deliver(deferred& self);
        replica_ports& of;
        replica::io_request* first = nullptr;
        replica::io_request* last = nullptr;
    };

    instant next_deadline() const override;
    void expire() override;

    event_loop& loop_;
    log_queue& log_;
    port_hooks& hooks_;
    replica::resource* resource_ = nullptr;
    helper_calls helpers_;
    std::map<replica::volume_number, std::uint64_t> disk_errors_;
    volume_disks disks_;
    tls_loader tls_;
    std::map<replica::peer_id, replica_link> links_;
    resync_marks marks_;
    resync_turns turns_;
    run_note note_;
    fault_injection faults_;
    rate_limit told_faults_;
    ended_requests ended_{*this};
    std::array<std::uint64_t, 64> random_ = {};
    std::size_t random_left_ = 0;
};

log_severity severity_of(replica::log_level level);

} // namespace lockstep::host
