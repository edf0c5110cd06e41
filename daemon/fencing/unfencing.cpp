#include "daemon/fencing/unfencing.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

namespace lockstep::fencing {

constexpr std::chrono::seconds unfence_again_after{10};

unfencing::unfencing(qb_loop_t* loop, const plan& settings, std::string self, hooks calls)
    : loop_(loop), plan_(settings), self_(std::move(self)), calls_(std::move(calls)),
      retry_(loop, [this] { start_due(); }) {}

// An <unfence> section takes precedence over what the agent asks for.
std::vector<device_use> unfencing::own_uses(const device& of) const {
    std::vector<device_use> uses;
    const auto add = [&](const std::vector<device_use>& from) {
        for (const device_use& each : from) {
            if (each.device == of.name &&
                std::ranges::count(uses, each.options, &device_use::options) == 0) {
                uses.push_back(each);
            }
        }
    };
    const fenced_node* const own = plan_.find_node(self_);
    if (own != nullptr) {
        add(own->unfence);
    }
    const agent_metadata* const agent = calls_.metadata(of.agent);
    if (!uses.empty() || agent == nullptr || !agent->needs_unfencing()) {
        return uses;
    }
    if (own != nullptr) {
        for (const method& way : own->methods) {
            add(way.uses);
        }
    }
    // Such an agent fences others with this node's key, even if nobody fences this node by it.
    if (uses.empty() && agent->is_on_run_by_target) {
        uses.push_back({of.name, {}, std::nullopt, of.where});
    }
    return uses;
}

void unfencing::described(const device& of) {
    if (auto uses = own_uses(of); !uses.empty() && !applies_to(of.name)) {
        devices_.emplace(of.name, progress{std::move(uses)});
        start_due();
    }
}

// An attempt that ends after the loss of the majority may have undone a fencing, and is void.
void unfencing::membership_changed(bool has_majority, bool has_newcomer) {
    has_majority_ = has_majority;
    for (auto& [name, each] : devices_) {
        if (has_newcomer || (!has_majority && each.is == stage::running)) {
            each.run.reset();
            each.is = stage::due;
        }
    }
    start_due();
}

void unfencing::start_due() {
    for (auto& [name, each] : devices_) {
        if (has_majority_ && (each.is == stage::due || each.is == stage::failed)) {
            each.is = stage::running;
            run(each, 0);
        }
    }
}

void unfencing::run(progress& of, std::size_t use) {
    const device& used = *plan_.find_device(of.uses[use].device);
    of.run = std::make_unique<agent_run>(
        loop_, used.agent,
        input_of(used, of.uses[use], self_, power::on, calls_.metadata(used.agent)), plan_.limit,
        [this, &of, use](const agent_end& end) {
            if (end.exit_code == 0 && use + 1 < of.uses.size()) {
                run(of, use + 1);
            } else {
                finish(of, end);
            }
        });
}

void unfencing::finish(progress& of, const agent_end& end) {
    const std::string& name = of.uses.front().device;
    of.run.reset();
    if (end.exit_code == 0) {
        of.is = stage::done;
        of.failure.clear();
        calls_.note(fmt::format("this node is unfenced on fence device {}", name));
    } else {
        of.is = stage::failed;
        if (std::exchange(of.failure, "unfencing of this node failed: " + end.complaint).empty()) {
            calls_.problem(fmt::format("fence device {} cannot be used: {}", name, of.failure));
        }
        retry_.set(unfence_again_after);
    }
    calls_.ended();
}

bool unfencing::is_under_way(const std::string& device) const {
    const auto found = devices_.find(device);
    return found != devices_.end() && found->second.is == stage::running &&
           found->second.failure.empty();
}

std::string unfencing::obstacle(const std::string& device) const {
    const auto found = devices_.find(device);
    if (found == devices_.end() || found->second.is == stage::done) {
        return {};
    }
    return !found->second.failure.empty() ? found->second.failure
           : has_majority_
               ? "this node is not unfenced yet"
               : "this node is not unfenced, which needs a majority of corosync's nodes";
}

std::optional<std::string> unfencing::status_input(const std::string& device) const {
    const auto found = devices_.find(device);
    if (found == devices_.end()) {
        return std::nullopt;
    }
    const fencing::device& used = *plan_.find_device(device);
    const agent_metadata* const agent = calls_.metadata(used.agent);
    if (agent == nullptr || !agent->actions.contains("status")) {
        return std::nullopt;
    }
    return input_of(used, found->second.uses.front(), self_, "status", agent);
}

std::string status_complaint(const agent_end& end) {
    constexpr int code_off = 2;
    return end.exit_code == code_off && !end.has_complained
               ? "this node is fenced on the device; lockstep reload unfences it"
               : end.complaint;
}

} // namespace lockstep::fencing
