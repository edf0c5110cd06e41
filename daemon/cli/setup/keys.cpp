#include "daemon/cli/setup/keys.hpp"

#include <fmt/format.h>

#include "daemon/cli/setup/certificates.hpp"

namespace lockstep::setup {

namespace {

// An existing corosync.conf stays as it is.
bool lacks_corosync_key(const answers& wanted, const survey& here) {
    return wanted.is_secure() && wanted.failover == "lockstepd" && here.cluster.empty() &&
           !here.file(corosync_key);
}

bool lacks_certificate(const answers& wanted, const survey& here) {
    return wanted.is_secure() && !wanted.disk_of(here.host).empty() && !here.has_certificate;
}

std::string copy_lines(const std::string& node, bool with_certificate, bool with_corosync_key) {
    return (with_certificate ? "\n" + shell_line(install_command(authority_directory, node, {}))
                             : "") +
           (with_corosync_key ? fmt::format("\nscp -p {0} {1}:{0}", corosync_key, node) : "");
}

} // namespace

std::vector<command> commands_for_keys(const answers& wanted, const survey& here) {
    std::vector<command> all;
    if (lacks_certificate(wanted, here)) {
        all.push_back({"lockstep", "certificates"});
        for (const member& each : wanted.replicas()) {
            all.back().push_back(each.name);
        }
        all.push_back(install_command(authority_directory, here.host, here.host));
    }
    if (lacks_corosync_key(wanted, here)) {
        all.push_back({"corosync-keygen"});
    }
    return all;
}

result<> check_keys(const answers& wanted, const survey& here) {
    const std::string lines =
        copy_lines(here.host, lacks_certificate(wanted, here), lacks_corosync_key(wanted, here));
    if (here.host == wanted.nodes[0].name || lines.empty()) {
        return {};
    }
    return fail("this node does not have the keys of the cluster yet", here.host,
                fmt::format("run lockstep setup on {}, and paste the line that it prints; or copy "
                            "them from there:{}",
                            wanted.nodes[0].name, lines));
}

bool founds_secure_cluster(const answers& wanted, const survey& here) {
    return here.host == wanted.nodes[0].name && lacks_corosync_key(wanted, here);
}

} // namespace lockstep::setup
