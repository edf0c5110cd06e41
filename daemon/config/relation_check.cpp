#include "daemon/config/relation_check.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

namespace {

class relation_checker {
public:
    relation_checker(const std::map<std::string, resource_policy>& all,
                     const std::map<std::string, std::string>& places)
        : all_(all), places_(places) {}

    result<> check() {
        for (const auto step : {&relation_checker::check_names, &relation_checker::check_order,
                                &relation_checker::check_apart}) {
            for (const auto& each : all_) {
                if (auto good = (this->*step)(each.first); !good) {
                    return good;
                }
            }
        }
        return {};
    }

private:
    result<> check_names(const std::string& resource) {
        const resource_policy& policy = all_.at(resource);
        for (const auto* const names : {&policy.with, &policy.apart, &policy.after}) {
            for (const std::string& other : *names) {
                if (auto good = check_pair(resource, other); !good) {
                    return good;
                }
            }
        }
        for (const std::string& other : policy.with) {
            const std::string group = group_of(other);
            joined_to_[group_of(resource)] = group;
        }
        for (const std::string& node : policy.prefer) {
            if (policy.excludes(node) && policy.prefer.size() == 1) {
                return fail(fmt::format("resource {} prefers and excludes {}", resource, node),
                            places_.at(resource), "remove the node from one of the lists");
            }
        }
        return {};
    }

    result<> check_pair(const std::string& resource, const std::string& other) {
        const std::string& where = places_.at(resource);
        if (++relations_ > relations_max) {
            return fail(fmt::format("the file has more than {} relations", relations_max), where,
                        "remove those that follow from others");
        }
        if (other == resource) {
            return fail(fmt::format("resource {} is related to itself", resource), where,
                        "name another resource");
        }
        if (!all_.contains(other) || other.size() > arbiter::name_bytes_max) {
            return fail(fmt::format("resource {} is related to {}, which has no section in this "
                                    "file",
                                    resource, other),
                        where, fmt::format("correct the name, or add: resource {} {{ }}", other));
        }
        for (const std::string* const each : {&resource, &other}) {
            if (all_.at(*each).by != promotion::self) {
                return fail(fmt::format("resources {} and {} are related, but lockstepd does not "
                                        "place {}",
                                        resource, other, *each),
                            where, "write promotion self; for both, or into common");
            }
        }
        return {};
    }

    result<> check_order(const std::string& resource) {
        if (ordered_.contains(resource)) {
            return {};
        }
        const auto again = std::ranges::find(path_, resource);
        if (again != path_.end()) {
            return fail(fmt::format("the start order has a cycle: {} waits for {}",
                                    fmt::join(again, path_.end(), " waits for "), resource),
                        places_.at(resource),
                        "write 'with' or 'after' only in the resource that starts later");
        }
        path_.push_back(resource);
        for (const auto* const names : {&all_.at(resource).with, &all_.at(resource).after}) {
            for (const std::string& other : *names) {
                if (auto good = check_order(other); !good) {
                    return good;
                }
            }
        }
        path_.pop_back();
        ordered_.insert(resource);
        return {};
    }

    result<> check_apart(const std::string& resource) {
        for (const std::string& other : all_.at(resource).apart) {
            if (group_of(resource) == group_of(other)) {
                return fail(fmt::format("resource {} is apart from {}, but 'with' puts both on one "
                                        "node",
                                        resource, other),
                            places_.at(resource), "remove one of these relations");
            }
        }
        return {};
    }

    std::string group_of(std::string resource) {
        while (joined_to_.try_emplace(resource, resource).first->second != resource) {
            std::string& next = joined_to_.at(resource);
            resource = next = joined_to_.at(next);
        }
        return resource;
    }

    const std::map<std::string, resource_policy>& all_;
    const std::map<std::string, std::string>& places_;
    std::size_t relations_ = 0;
    std::map<std::string, std::string> joined_to_; // a union-find forest of the groups
    std::vector<std::string> path_;                // each of these waits for the next
    std::set<std::string> ordered_;                // no cycle can be reached from these
};

} // namespace

result<> check_relations(const std::map<std::string, resource_policy>& all,
                         const std::map<std::string, std::string>& places) {
    return relation_checker(all, places).check();
}

} // namespace lockstep::daemon
