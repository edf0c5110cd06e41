#include "daemon/cli/lockstep_setup/apply_links.hpp"

#include <algorithm>
#include <filesystem>

#include <fmt/format.h>

#include "agent/drbdlinks/configuration.hpp"
#include "agent/drbdlinks/look.hpp"
#include "daemon/cli/setup/present_status.hpp"
#include "daemon/config/resource_policy.hpp"

namespace lockstep::daemon {

namespace {

namespace fs = std::filesystem;
using drbdlinks::configuration;

// The check of the syntax reports a file that cannot be read.
configuration links_file_in(const apply::file_set& files, const std::string& path) {
    const auto found = files.find(fs::path(path).lexically_normal());
    return found == files.end() ? configuration{}
                                : drbdlinks::parse_calls(found->second.content, path)
                                      .and_then(drbdlinks::understand)
                                      .value_or(configuration{});
}

std::vector<drbdlinks::link> only_in(const configuration& one, const configuration& other) {
    std::vector<drbdlinks::link> all = one.links;
    std::erase_if(all, [&other](const drbdlinks::link& each) {
        return std::ranges::any_of(other.links, [&each](const drbdlinks::link& its) {
            return its.source == each.source && its.destination == each.destination;
        });
    });
    return all;
}

bool is_up(const drbdlinks::link& it) {
    std::error_code missing;
    return fs::equivalent(it.source, it.destination, missing) ||
           fs::read_symlink(it.source, missing) == it.destination;
}

bool is_primary_elsewhere(const std::string& resource) {
    const auto cluster = setup::present_status();
    const auto* const known = cluster ? cluster->find(resource) : nullptr;
    return known != nullptr && std::ranges::any_of(known->replicas, [&cluster](const auto& each) {
               return each.primary && each.node != cluster->self;
           });
}

class links_check {
public:
    links_check(const std::string& resource, const std::string& file, configuration before,
                configuration after)
        : resource_(resource), file_(file), before_(std::move(before)), after_(std::move(after)) {}

    void run(link_findings& into) const {
        const auto added = only_in(after_, before_);
        const auto removed = only_in(before_, after_);
        if (added.empty() && removed.empty()) {
            return;
        }
        if (!drbdlinks::is_mounted(after_.mountpoint).value_or(false)) {
            if (!added.empty() && !before_.links.empty() && !is_primary_elsewhere(resource_)) {
                into.errors.push_back(text(added.front(),
                                           "is new, and its data cannot be checked, "
                                           "because no node has mounted the resource",
                                           "start the service first"));
            }
            return;
        }
        for (const drbdlinks::link& each : added) {
            if (!is_up(each) && needs_copy(each)) {
                into.refusals.push_back(
                    text(each, "is new, and apply does not move its data to the resource",
                         procedure("edit the file; drbdlinks -c {0} initialize_shared_storage")));
            }
        }
        for (const drbdlinks::link& each : removed) {
            if (is_up(each)) {
                into.refusals.push_back(
                    text(each, "is removed, and the service would lose its data there",
                         procedure("drbdlinks -c {0} stop; edit the file; copy the data to where "
                                   "the service is to find them")));
            }
        }
    }

private:
    // Beside links that are up, the service has gone on writing to the local path, so a copy that
    // exists already may be stale.
    bool needs_copy(const drbdlinks::link& it) const {
        return !before_.links.empty() || std::ranges::any_of(after_.links, is_up) ||
               (drbdlinks::exists(it.source) && !drbdlinks::exists(it.destination));
    }

    std::string procedure(std::string_view middle) const {
        return fmt::format("on the Primary: lockstep maintenance {0}; stop the service's programs; "
                           "{1}; drbdlinks -c {2} start; start the programs; lockstep apply; "
                           "lockstep release {0}",
                           resource_, fmt::format(fmt::runtime(middle), file_), file_);
    }

    std::string text(const drbdlinks::link& it, std::string_view what, std::string remedy) const {
        return error{fmt::format("the link {} of {} {}", it.source, resource_, what), file_,
                     std::move(remedy)}
            .text();
    }

    const std::string& resource_;
    const std::string& file_;
    const configuration before_;
    const configuration after_;
};

} // namespace

link_findings check_changed_links(const apply::file_set& before, const apply::file_set& after,
                                  const std::string& settings) {
    link_findings found;
    const policies wanted = apply::policies_in(after, settings).value_or(policies{});
    for (const auto& [resource, policy] : wanted.named()) {
        for (const services::service_step& step : policy.services) {
            if (const auto* const links = std::get_if<services::links_step>(&step.what)) {
                links_check(resource, links->file, links_file_in(before, links->file),
                            links_file_in(after, links->file))
                    .run(found);
            }
        }
    }
    return found;
}

} // namespace lockstep::daemon
