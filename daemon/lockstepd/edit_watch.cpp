#include "daemon/lockstepd/edit_watch.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/lockstepd/configuration_watch.hpp"

namespace lockstep::daemon {

void edit_watch::poll() {
    const std::uint64_t version = env_.core.versions().settled();
    if (version != arbiter::configuration_in(env_.core.book().state()).id ||
        stamping_.is_running() || comparison_.is_running()) {
        return;
    }
    stamping_.run([paths = paths_] { return stamps_of(paths); },
                  [this, version](const std::string& stamps) {
                      if (std::exchange(stamps_, stamps) != stamps || version != compared_) {
                          compare(version);
                      }
                  });
}

void edit_watch::compare(std::uint64_t version) {
    comparison_.run({}, [this, version](const result<std::string>& output) {
        const auto found = nlohmann::json::parse(output.value_or(""), nullptr, false);
        compared_ = found.is_object() || version == 0 ? std::optional(version) : std::nullopt;
        faults_.clear();
        if (found.contains("text")) {
            faults_.push_back({"configuration", "", found.at("text"), found.at("remedy"),
                               supervision::severity::degraded});
        }
        if (found.contains("paths")) {
            found.at("paths").get_to(paths_);
            added_ = found.value("added", std::set<std::string>{});
        }
    });
}

std::vector<supervision::fault> edit_watch::faults() const {
    auto all = compared_ == env_.core.versions().settled() ? faults_ : decltype(faults_){};
    for (const auto& [name, resource] : env_.core.resources().all()) {
        if (const resource_policy& policy = resource->terms().policy;
            added_.contains(name) && policy.by == promotion::self && policy.services.empty()) {
            all.push_back({"configuration", name,
                           "lockstep.conf has lost the steps that lockstep add wrote, so nothing "
                           "starts the service",
                           fmt::format("Apply the version that has them (see lockstep versions); "
                                       "if the service is meant to be gone, remove "
                                       "/etc/lockstep/services/{}.json there",
                                       name)});
        }
    }
    return all;
}

} // namespace lockstep::daemon
