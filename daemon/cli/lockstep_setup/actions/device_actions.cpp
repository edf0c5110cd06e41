#include "daemon/cli/lockstep_setup/actions/device_actions.hpp"

#include "agent/drbdadm/handlers.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/system_units.hpp"
#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/setup/qnetd_host.hpp"

namespace lockstep::daemon {

// The mark exists before any other file of ours, so an interruption leaves no doubt about whose
// directory it is. $1 is that directory.
constexpr const char* clearing_script = R"sh(
if [ -e "$1/made-by-lockstep" ]; then
    rm -rf "$1.removed" && mv "$1" "$1.removed" && rm -rf "$1.removed"
fi)sh";
constexpr const char* restoring_script = R"sh(
[ -e "$1" ] || [ ! -e "$1.before-lockstep" ] || mv "$1.before-lockstep" "$1")sh";
constexpr const char* preparing_script = R"sh(
[ ! -e "$1" ] || { rm -rf "$1.before-lockstep" && mv "$1" "$1.before-lockstep"; }
mkdir -p "${1%/*}"
rm -rf "$1.new" && mkdir -m 700 "$1.new" && touch "$1.new/made-by-lockstep" && mv "$1.new" "$1")sh";
constexpr const char* importing_script = R"sh(
corosync-qdevice-net-certutil -i -c "$1/qnetd-cacert.crt"
corosync-qdevice-net-certutil -m -c "$1/qdevice-net-node.p12"
certutil -L -d "$1" -n "Cluster Cert"
sync "$1"/* "$1" "${1%/*}")sh";

static result<> run_on_keys(const std::string& script) {
    return run_quietly({"sh", "-ec", script, "sh", device_key_directory}).map_error([](error why) {
        why.where = device_key_directory;
        return why;
    });
}

result<bool> try_device::run(const apply_here_options&) const {
    if (!drbdadm::can_be_run("corosync-qdevice-net-certutil") || !has_systemd()) {
        return fail("a quorum device needs corosync-qdevice and systemd on each node", {},
                    "install the package corosync-qdevice");
    }
    return setup::qnetd_host::named(login)
        .and_then([](const setup::qnetd_host& it) { return it.check_port(); })
        .map([] { return true; });
}

result<> certify_cluster::run(driver& with) const {
    return setup::qnetd_host::named(login)
        .and_then([this](const setup::qnetd_host& it) {
            return it.certify({cluster_name, members});
        })
        .and_then([&](const setup::device_keys& keys) {
            return with.link().order(install_device_keys{{keys.authority}, {keys.certificate}},
                                     nodes);
        });
}

result<> install_device_keys::run(const apply_here_options&) const {
    const std::string directory = device_key_directory;
    if (certificate.bytes.empty()) {
        return run_on_keys(std::string(clearing_script) + restoring_script);
    }
    return run_on_keys(std::string(clearing_script) + preparing_script)
        .and_then([&] {
            return write_node_file({directory + "/qnetd-cacert.crt", authority});
        })
        .and_then([&] {
            return write_node_file({directory + "/qdevice-net-node.p12", certificate});
        })
        .and_then([] { return run_on_keys(importing_script); });
}

result<> await_device::run(driver& with) const {
    return with.await(std::chrono::seconds(limit_s), [](const status::cluster_status& cluster) {
        return result<std::string>(
            cluster.counts_quorum_device
                ? ""
                : "the vote of the quorum device (journalctl -u corosync-qdevice on each node)");
    });
}

} // namespace lockstep::daemon
