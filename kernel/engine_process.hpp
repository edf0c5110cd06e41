// One resource's process: puts the rooms together and holds them in the right order.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "kernel/control/binding/resource_target.hpp"
#include "kernel/control/binding/surroundings.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"
#include "kernel/control/socket_server.hpp"
#include "kernel/device/front_ends.hpp"
#include "kernel/engine_settings.hpp"
#include "kernel/engine_target.hpp"
#include "kernel/engine_volumes.hpp"
#include "kernel/host/claims.hpp"
#include "kernel/host/growing_buffers.hpp"
#include "kernel/host/growing_pools.hpp"
#include "kernel/host/keeper.hpp"
#include "kernel/host/log_queue.hpp"
#include "kernel/host/replica_ports.hpp"
#include "kernel/host/run_note.hpp"

namespace lockstep::engine {

class process final : private control::surroundings,
                      private host::port_hooks,
                      private device::volume_io {
public:
    explicit process(settings use);
    ~process() override;
    process(const process&) = delete;
    process& operator=(const process&) = delete;

    // Claims the resource, starts the keeper, and listens for clients. If it fails the process is
    // to end by _exit(): the rooms that did start are not taken apart.
    result<> start();
    // In place of that, for one that a keeper has started.
    result<> start_as_successor(owned_fd to_keeper);
    // Until the resource was taken down.
    void run();

private:
    struct signals : host::completion {
        explicit signals(process& of_) : completion(came), of(of_) {}
        static void came(host::completion& self, int result);
        process& of;
        owned_fd fd;
    };
    struct device_of_volume {
        std::uint32_t minor = 0;
        bool has_volume_in_name = false;
        std::string backing_device;
    };

    static constexpr const char* held_control_socket = "control";

    result<> start_all();
    result<> choose_device();
    result<> claim_resource();
    result<> start_keeper();
    result<> start_rooms();
    result<> map_memory();
    void ask_for_cpu_latency();
    result<> start_front_ends();
    void start_server(owned_fd listening, bool is_successor);
    void watch_signals();
    void told_to_stop(bool force);
    void apply_cpu_mask();
    void note(host::log_severity severity, const std::string& text);
    void shut_down();
    bool wait_until(const std::function<bool()>& condition, host::instant limit);
    void rename_by_volume(const std::function<void()>& then);
    device::volume_names names_of(replica::volume_number volume) const;

    std::optional<std::uint32_t> peer_of(const replica::helper_call& call) const;

    // engine_runtime.cpp
    static std::span<const host::keeper_operation> runtime_operations();
    static std::string claim_of(const std::string& resource);
    std::string recovery_note_path() const;
    std::string in_sync_note_path() const;
    std::string nbd_socket_path() const;
    std::string undo_prefix_of(const std::string& resource) const;
    result<> claim_new_name(const std::string& name);
    void rename(const std::string& name, const on_done& done);
    void call_rename(const std::string& from, const std::string& to, host::on_answer done);
    void take_name(const std::string& name, on_done done);

    // engine_succession.cpp
    std::string recovery_obstacle() const;
    void keep_recovery_note();
    result<> may_restart() const;
    result<> recover(host::held_items held);
    result<> restore_resource(const control::snapshot& before);
    result<> carry_out(const control::request& what);
    result<> await(const std::function<void(on_done)>& step);

    // control::surroundings
    void open_disk(replica::volume_number volume, const control::disk_place& place,
                   const options::disk_options& options, on_disk done) override;
    void close_disk(replica::volume_number volume) override;
    void await_closed_disk(replica::volume_number volume, std::function<void()> done) override;
    void measure_disk(replica::volume_number volume, on_disk done) override;
    std::uint64_t disk_silent_ms(replica::volume_number volume) const override;
    std::optional<bool> device_open(replica::volume_number volume) const override;
    void create_device(replica::volume_number volume, std::uint32_t minor, on_done done) override;
    void remove_device(replica::volume_number volume, std::uint32_t minor, on_done done) override;
    result<> set_addresses(replica::peer_id id, const std::string& local,
                           const std::string& peer) override;
    result<> add_path(replica::peer_id id, const std::string& local,
                      const std::string& peer) override;
    std::size_t path_in_use(replica::peer_id id) const override;
    void clear_addresses(replica::peer_id id) override;
    std::string link_obstacle(replica::peer_id id) const override;
    std::string tls_failure(replica::peer_id id) const override;
    void set_discard_granularity(replica::volume_number volume,
                                 std::optional<std::uint32_t> bytes) override;
    void describe_device(control::volume_snapshot& into) const override;
    void restart(std::function<void(const error&)> refused) override;
    void leave() override;

    // host::port_hooks
    void io_done(replica::io_request& request, int error) override;
    bool in_use(replica::volume_number volume) override;
    void probe_device(replica::volume_number volume, std::uint64_t offset) override;
    void search_writer(replica::volume_number volume) override;
    void drop_cache(replica::volume_number volume) override { front_ends_->drop_cache(volume); }
    void size_changed(replica::volume_number volume) override;
    void metadata_moved(replica::volume_number volume) override;
    void role_changed() override;
    void demote_by_force() override { target_->demote_by_force(); }
    void disk_released(replica::volume_number volume) override;
    void changed() override;
    host::helper_facts facts_for_helper(const replica::helper_call& call) override;
    void helper_called(const replica::helper_call& call) override;
    void helper_ended(const replica::helper_call& call, int exit_code) override;

    // device::volume_io
    void submit(replica::io_request& asked) override { resource_->submit(asked); }

    settings settings_;
    control::runtime_directory runtime_;
    host::claims claims_;
    std::string resource_claim_;
    host::run_note recovery_note_;
    bool may_have_successor_ = false;
    bool is_recovering_ = false; // the note of the engine before still holds
    bool prepared_ = false;
    std::multimap<replica::peer_id, std::string> claimed_addresses_;
    std::map<replica::volume_number, device_of_volume> devices_;

    std::unique_ptr<host::keeper> keeper_;
    std::unique_ptr<host::event_loop> loop_;
    std::unique_ptr<host::cpu_latency_request> cpu_latency_;
    std::unique_ptr<host::log_queue> log_;
    std::unique_ptr<host::growing_buffers> peer_buffers_;
    std::unique_ptr<host::growing_buffers> client_buffers_;
    std::unique_ptr<host::growing_pools> pools_;
    std::unique_ptr<host::replica_ports> ports_;
    std::unique_ptr<replica::resource> resource_;
    std::unique_ptr<device::front_ends> front_ends_;
    std::unique_ptr<volumes> volumes_;
    std::unique_ptr<control::resource_target> replica_target_;
    std::unique_ptr<snapshots> snapshots_;
    std::unique_ptr<target> target_;
    std::unique_ptr<control::socket_server> server_;
    std::uint64_t disk_call_ = 0; // a successor can call handlers before it has a server
    signals signals_{*this};
    bool mask_applied_ = false;
};

} // namespace lockstep::engine
