#include "daemon/placement/reports.hpp"

namespace lockstep::placement {

void reports::configured(const node_set& members) {
    for (const node_id each : members_) {
        if (!members.contains(each)) {
            forget(each);
        }
    }
    members_ = members;
    awaited_ = members;
    ++revision_;
}

void reports::forget(node_id node) {
    for (auto& [name, nodes] : all_) {
        if (const auto gone = nodes.extract(node); gone && gone.mapped().rules.are_joint()) {
            --joint_entries_;
        }
    }
    std::erase_if(all_, [](const auto& each) { return each.second.empty(); });
}

void reports::received(node_id from, const arbiter::report& what) {
    if (!members_.contains(from)) {
        return;
    }
    ++revision_;
    if (what.is_all) {
        forget(from);
        awaited_.erase(from);
    }
    for (const arbiter::report::entry& each : what.resources) {
        arbiter::report::entry& known = all_[each.resource][from];
        joint_entries_ -= known.rules.are_joint() ? 1 : 0;
        joint_entries_ += each.rules.are_joint() ? 1 : 0;
        known = each;
    }
}

const reports::of_nodes& reports::of(const std::string& resource) const {
    static const of_nodes none;
    const auto found = all_.find(resource);
    return found != all_.end() ? found->second : none;
}

} // namespace lockstep::placement
