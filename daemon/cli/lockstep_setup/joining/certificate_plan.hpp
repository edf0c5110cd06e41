// Gives nodes their TLS certificates. Every node that has joined holds the key of the CA, as it
// holds corosync's. If no online node has that key, a new CA is trusted beside the old one.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "agent/status/cluster_status.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

namespace lockstep::daemon {

struct read_certificates {
    static constexpr const char* name = "read-certificates";
    struct answer {
        bool has_certificate = false;
        std::string trusted{}; // empty: its files are not in the default directory
        std::string authority{};
        std::string authority_key{};

        LOCKSTEP_FIELDS(answer, has_certificate, trusted, authority, authority_key)
    };
    bool is_unused = false;

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_certificates, is_unused)
};

// The CA and a new certificate for `node`. None unless `holder` has a CA that it trusts.
result<std::vector<node_file>> certificate_files(const read_certificates::answer& holder,
                                                 const std::string& node);

struct certificate_plan {
    put_files files;
    bool has_new_authority = false;

    change::step step() const;
};

// `nodes`: those that need a certificate, unless they have one. The link's guest may be among them.
result<certificate_plan> plan_certificates(const cluster_link& link,
                                           const status::cluster_status& cluster,
                                           const node_list& nodes);

} // namespace lockstep::daemon
