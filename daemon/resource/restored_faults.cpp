#include "daemon/resource/restored_faults.hpp"

#include <fmt/format.h>

namespace lockstep::daemon {

static std::optional<supervision::fault> fault_of_stored_right(const arbiter::ledger& book) {
    using obstacle = arbiter::stored_right_wait::obstacle;
    constexpr const char* last_resort =
        "If the other node is lost for good, run lockstep force-majority --others-are-off";
    const auto waits = [](const char* why, const std::string& remedy) {
        return supervision::fault{
            "lockstepd", "",
            fmt::format(
                "the node went on alone before its restart, but may be a restored image: {}", why),
            remedy};
    };
    switch (book.right_waits_for()) {
    case obstacle::no_link:
        return waits("its network has no link",
                     fmt::format("Connect the node to its network. {}", last_resort));
    case obstacle::device_refuses:
        return waits("the quorum device has voted for the other node",
                     fmt::format("Start the other node, or repair the network between them. {}",
                                 last_resort));
    case obstacle::join:
        return waits("it waits for an answer of the other node",
                     "The node goes on by itself if it gets none, usually within a minute");
    case obstacle::none:
        break;
    }
    return std::nullopt;
}

std::vector<supervision::node_fault> distrusted_votes(const node_situation& node) {
    const arbiter::ledger& book = node.arbiter.book();
    std::vector<supervision::node_fault> all;
    if (const auto own = fault_of_stored_right(book)) {
        all.push_back({node.self, *own});
    }
    for (const node_id each : book.open() ? node_set{} : book.restored_members()) {
        all.push_back(
            {each,
             {"lockstepd", "",
              "the node was restored from an image or is a replaced machine, so it cannot vote",
              "Start the current machine in its place, or the other voting nodes. If there are "
              "none, see \"Restored and replaced machines\" in lockstepd(8)"}});
    }
    return all;
}

std::vector<supervision::node_fault> lost_current_copies(const node_situation& node) {
    std::vector<supervision::node_fault> all;
    for (const auto& [name, record] : node.arbiter.book().state().resources) {
        if (record.has_lost_current_copy()) {
            all.push_back(
                {record.primary.value_or(node.self),
                 {"lockstepd", name,
                  "the node with the only current copy has returned as a restored image or a "
                  "replaced machine, so no disk is known to have all acknowledged writes",
                  fmt::format(
                      "Start the current machine in its place, or accept the loss. Then "
                      "name the node with the newest data: lockstep create {} --in-sync NODE",
                      name)}});
        }
    }
    return all;
}

} // namespace lockstep::daemon
