// A resource as DRBD 9 configures it, in terms of 8.4's commands.
//
// There a peer, its path and its options come one by one, before any disk, and stay when the
// connection ends. They are kept here, and go with each connect and attach. Until the resource has
// a node id all requests pass as they are.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <utility>

#include "kernel/control/target.hpp"

namespace lockstep::control {

class numbered_target final : public target {
public:
    // observed: called when what is kept here has changed.
    numbered_target(target& inner, std::function<void()> observed)
        : inner_(inner), observed_(std::move(observed)) {}

    snapshot look() const override;
    void execute(const request& what, on_reply done) override;

private:
    // What a request comes to: steps of 8.4, and what is kept when all of them have succeeded.
    struct plan {
        std::deque<request> steps;
        std::function<void()> keep;
    };

    bool starts_mesh(command what) const;
    void plan_and_run(const request& what, on_reply done);
    result<plan> plan_for(const request& what);
    result<plan> plan_for_peer(const request& what, const numbered_peer& peer);
    result<plan> resource_options(const request& what);
    result<plan> new_peer(const request& what);
    plan new_minor(const request& what) const;
    plan del_peer(const request& what, const numbered_peer& peer);
    bool has_net(const numbered_peer& peer) const;
    bool is_in_mesh(const numbered_peer& peer) const;
    result<plan> change_path(const request& what, numbered_peer peer);
    result<plan> connect(const request& what, const numbered_peer& peer) const;
    result<plan> net_options(const request& what, numbered_peer peer);
    result<plan> peer_device_options(const request& what, numbered_peer peer);
    result<plan> disk_command(const request& what);
    request for_disk(request what) const;
    plan taking(const numbered_peer& peer);
    void pass_on_disk_settings(plan& into, const numbered_peer& peer) const;
    void carry_out(plan rest, reply so_far, on_reply done);

    target& inner_;
    std::function<void()> observed_;
    bool is_drbd_9_mode_ = false;
    std::optional<numbered_node> node_;
    std::map<std::uint32_t, numbered_peer> peers_; // by node id
};

} // namespace lockstep::control
