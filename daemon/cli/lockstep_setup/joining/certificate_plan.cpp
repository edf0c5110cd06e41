#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/cli/lockstep_setup/transaction/driver.hpp"
#include "daemon/cli/setup/certificates.hpp"
#include "kernel/base/text_file.hpp"
#include "kernel/tls/authority.hpp"

namespace lockstep::daemon {

namespace {

using certificate_facts = read_certificates::answer;

std::string in_authority(const char* name) {
    return fmt::format("{}/{}", setup::authority_directory, name);
}

std::string in_tls_directory(const char* name) {
    return fmt::format("{}/{}", tls::default_directory, name);
}

bool can_issue(const certificate_facts& it) {
    return !it.authority.empty() && !it.authority_key.empty() &&
           it.trusted.find(it.authority) != std::string::npos;
}

std::vector<node_file> authority_files(const certificate_facts& holder) {
    return {{in_authority("ca.crt"), {holder.authority}, 0644},
            {in_authority("ca.key"), {holder.authority_key}, 0600},
            {in_tls_directory("ca.crt"), {holder.trusted}, 0644}};
}

// A node may have a CA that somebody has created by mistake, and that no other node trusts.
result<certificate_facts> choose_authority(const std::map<std::string, certificate_facts>& all,
                                           const node_list& needing, certificate_plan& into) {
    const auto model =
        std::ranges::find_if(all, [](const auto& each) { return each.second.has_certificate; });
    certificate_facts made{.trusted = model != all.end() ? model->second.trusted : ""};
    for (const auto& [node, its] : all) {
        made.authority = its.authority;
        made.authority_key = its.authority_key;
        if (can_issue(made)) {
            return made;
        }
    }
    if (model != all.end() && !tls::has_only_own_authorities({{}, made.trusted})) {
        return fail(
            "it has no TLS certificate, and the other nodes use a CA that is not Lockstep's",
            needing.front(), "install one from that CA, and repeat the command");
    }
    into.has_new_authority = true;
    return tls::create_authority().map([&made](const tls::identity& it) {
        return certificate_facts{true, made.trusted + it.certificate, it.certificate, it.key};
    });
}

} // namespace

result<certificate_facts> read_certificates::run(const apply_here_options&) const {
    const auto files = tls::find_files();
    const std::string certificate = files ? files->client.certificate.path : "";
    return answer{!files || read_file_unchanged(certificate).has_value(),
                  certificate == in_tls_directory("tls.crt")
                      ? read_file_unchanged(in_tls_directory("ca.crt")).value_or("")
                      : "",
                  read_file_unchanged(in_authority("ca.crt")).value_or(""),
                  read_file_unchanged(in_authority("ca.key")).value_or("")};
}

// The certificate comes last, because it marks the node as done.
result<std::vector<node_file>> certificate_files(const certificate_facts& holder,
                                                 const std::string& node) {
    if (!can_issue(holder)) {
        return std::vector<node_file>{};
    }
    return tls::issue({in_authority("ca.crt"), holder.authority},
                      {in_authority("ca.key"), holder.authority_key}, node,
                      setup::certificate_order().days)
        .map([&holder](const tls::identity& made) {
            std::vector<node_file> all = authority_files(holder);
            all.push_back({in_tls_directory("tls.key"), {made.key}, 0600});
            all.push_back({in_tls_directory("tls.crt"), {made.certificate}, 0644});
            return all;
        });
}

change::step certificate_plan::step() const {
    node_list nodes;
    for (const auto& [node, its] : files.files) {
        nodes.push_back(node);
    }
    return {on_nodes(
        nodes,
        has_new_authority ? "Trust a new CA, because no online node has the key of the old one"
                          : fmt::format("Issue TLS certificates to {}", fmt::join(nodes, ", ")),
        files, has_new_authority ? change::if_offline::deferred : change::if_offline::needed)};
}

result<certificate_plan> plan_certificates(const cluster_link& link,
                                           const status::cluster_status& cluster,
                                           const node_list& nodes) {
    const auto replies = nodes.empty()
                             ? std::map<std::string, node_reply>{}
                             : link.call(read_certificates::name, read_certificates{}, {});
    if (!replies) {
        return tl::unexpected(replies.error());
    }
    std::map<std::string, certificate_facts> all;
    for (const auto& [node, reply] : *replies) {
        if (reply.problem.empty()) {
            all[node] = value_in<certificate_facts>(reply.answer).value_or(certificate_facts{});
        }
    }
    // A guest's certificate may be of another cluster. The check of the files names an older node.
    node_list needing = nodes;
    std::erase_if(needing, [&](const std::string& each) {
        return each != link.guest && (!all.contains(each) || all.at(each).has_certificate);
    });
    certificate_plan made;
    const auto holder =
        needing.empty() ? certificate_facts{} : choose_authority(all, needing, made);
    if (!holder) {
        const auto own = link.guest.empty() ? certificate_facts{}
                                            : link.ask_one(read_certificates{}, link.guest);
        return own && own->has_certificate ? result<certificate_plan>(made)
                                           : tl::unexpected(holder.error());
    }
    for (const status::cluster_status::voter& each :
         made.has_new_authority ? cluster.voters : decltype(cluster.voters){}) {
        made.files.files[each.name] = authority_files(*holder);
    }
    for (const std::string& each : needing) {
        const auto files = certificate_files(*holder, each);
        if (!files) {
            return tl::unexpected(files.error());
        }
        made.files.files[each] = *files;
    }
    return made;
}

} // namespace lockstep::daemon
