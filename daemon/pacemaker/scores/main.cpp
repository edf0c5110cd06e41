// lockstep-promotion-scores: tells Pacemaker what lockstepd knows of this node's engines, which is
// on the standard input. Exit code 3: Pacemaker does not run here.
//
// The scores by which Pacemaker chooses whom it promotes are the resource agents': these are
// called, and look for themselves.
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <iostream>
#include <iterator>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/pacemaker/cib/cibadmin.hpp"
#include "daemon/pacemaker/scores/attributes.hpp"
#include "kernel/base/text_file.hpp"

namespace {

using namespace lockstep;

constexpr int nobody_there = 3;
constexpr std::chrono::seconds pacemaker_answers_within{10};
constexpr std::chrono::seconds agent_ends_within{30};

std::string host_name() {
    std::array<char, 256> name = {};
    return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

int failed(const std::string& why) {
    fmt::print(stderr, "{}\n", why);
    return 1;
}

int set(const scores::attribute_change& what) {
    std::vector<std::string> words{"attrd_updater", "--name", what.name};
    if (what.value) {
        words.insert(words.end(), {"--update", *what.value});
    } else {
        words.emplace_back("--delete");
    }
    const auto done = daemon::run_to_end({words, {}, {}, pacemaker_answers_within});
    return done.good() ? 0 : failed(fmt::format("{}: {}", what.name, done.end.text()));
}

// As Pacemaker looks for the first time whether it runs: then an agent tells its score whatever it
// has told before.
void look(const cib::resource& resource) {
    constexpr std::string_view standard = "ocf:";
    if (!resource.agent.starts_with(standard)) {
        return;
    }
    std::string path = resource.agent.substr(standard.size());
    std::replace(path.begin(), path.end(), ':', '/');
    std::vector<std::string> environment{"OCF_ROOT=/usr/lib/ocf",
                                         "OCF_RESOURCE_INSTANCE=" + resource.id,
                                         "OCF_RESKEY_CRM_meta_timeout=20000",
                                         "OCF_RESKEY_CRM_meta_interval=0",
                                         "OCF_RESKEY_CRM_meta_notify=true",
                                         "OCF_RESKEY_CRM_meta_clone_max=2",
                                         "OCF_RESKEY_CRM_meta_clone_node_max=1",
                                         "OCF_RESKEY_CRM_meta_master_max=1",
                                         "OCF_RESKEY_CRM_meta_master_node_max=1"};
    for (const auto& [name, value] : resource.parameters) {
        environment.push_back(fmt::format("OCF_RESKEY_{}={}", name, value));
    }
    daemon::run_to_end(
        {{"/usr/lib/ocf/resource.d/" + path, "monitor"}, {}, environment, agent_ends_within});
}

} // namespace

int main() {
    const auto wanted = read_text(fileno(stdin), "standard input").and_then(scores::parse_scores);
    if (!wanted) {
        return failed(wanted.error().text());
    }
    const auto cluster = cib::query(pacemaker_answers_within);
    if (!cluster) {
        return cluster.error().code == cib::no_pacemaker ? nobody_there
                                                         : failed(cluster.error().text());
    }
    const std::string host = host_name();
    if (!cluster->has_joined(host)) {
        return nobody_there;
    }
    int worst = 0;
    const cib::values& present = cluster->state_of_host(host)->attributes;
    for (const auto& each : scores::changes(*wanted, present)) {
        worst = std::max(worst, set(each));
    }
    for (const cib::resource& each : cluster->resources) {
        const auto name = each.parameters.find("drbd_resource");
        const std::string score = "master-" + each.id;
        if (name == each.parameters.end()) {
            continue;
        }
        if (wanted->contains(name->second)) {
            look(each);
        } else if (present.contains(score)) {
            worst = std::max(worst, set({score, std::nullopt}));
        }
    }
    return worst;
}
