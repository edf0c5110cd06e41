// The cluster of this node, by Pacemaker's programs and the device's.
#pragma once

#include <chrono>
#include <string>

#include "daemon/pacemaker/fence_handlers/constraint_fencing.hpp"
#include "daemon/pacemaker/fence_handlers/shooting.hpp"

namespace lockstep::fence_handlers {

class this_cluster final : public cluster_ports, public fencer_ports {
public:
    // `minors`: of the resource, apart by blanks; as DRBD_MINOR has them.
    this_cluster(std::string resource, std::string minors);

    result<cib::configuration> query() override;
    result<cib::patched> apply(const std::string& patch) override;
    bool has_quorum() override;
    bool answers(const std::string& node) override;
    disks look_at_disks() override;
    void wait(std::chrono::milliseconds time) override;
    std::chrono::milliseconds elapsed() override;
    // To syslog, and to a terminal.
    void say(bool alarming, const std::string& line) override;

    result<> turn_off(const std::string& node, bool reboot) override;
    // Who is logged in here.
    void tell_everybody(const std::string& line);
    // Pacemaker is to turn this node off.
    result<> terminate_this_node(const std::string& name);

private:
    const std::string resource_;
    const std::string minors_;
    const std::chrono::steady_clock::time_point begin_ = std::chrono::steady_clock::now();
};

} // namespace lockstep::fence_handlers
