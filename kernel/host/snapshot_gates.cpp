#include "kernel/host/snapshot_gates.hpp"

#include <algorithm>
#include <utility>

#include "kernel/replica/core/disk/bitmap.hpp"

namespace lockstep::host {

void snapshot_gates::add(undo_gate::parts use, const undo_gate::plan& what) {
    const std::uint64_t position = ++last_position_;
    use.pass = [this, position](replica::disk_request& request) {
        submit_after(position, request);
    };
    use.is_drained = [this] { return !queue_.has_writes(disk_); };
    gates_[position] = {what.id,
                        std::make_unique<undo_gate>(std::move(use), what, replica::bitmap{})};
}

std::unique_ptr<undo_gate> snapshot_gates::remove(std::uint64_t id) {
    const auto found =
        std::ranges::find_if(gates_, [id](const auto& each) { return each.second.id == id; });
    return found != gates_.end() ? std::move(gates_.extract(found).mapped().gate) : nullptr;
}

std::vector<std::unique_ptr<undo_gate>> snapshot_gates::abandon_all(const std::string& why) {
    std::vector<std::unique_ptr<undo_gate>> all;
    while (!gates_.empty()) {
        all.push_back(std::move(gates_.extract(gates_.begin()).mapped().gate));
        all.back()->abandon(why);
    }
    return all;
}

} // namespace lockstep::host
