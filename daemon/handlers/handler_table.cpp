#include "daemon/handlers/handler_table.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace lockstep::handlers {

namespace {

constexpr std::array look = {action::look};
constexpr std::array give_way = {action::demote, action::connect};
constexpr std::array reboot = {action::reboot};

constexpr std::array<handler_entry, 13> handlers = {{
    {handler::unfence_peer,
     "unfence-peer",
     "the peer is UpToDate again",
     "the peer's disk is UpToDate again",
     "nothing",
     false,
     look,
     {}},
    {handler::before_resync_target,
     "before-resync-target",
     "this node's disk is to be resynced",
     "this node's disk is behind the peer's and is being resynced; until that is done its data is "
     "not usable",
     "nothing; drbdadm status {0} shows how far it is",
     false,
     {},
     {}},
    {handler::after_resync_target,
     "after-resync-target",
     "this node's disk was resynced",
     "this node's disk is UpToDate again",
     "nothing",
     false,
     look,
     {}},
    {handler::before_resync_source,
     "before-resync-source",
     "the peer's disk is to be resynced",
     "the peer's disk is behind this node's and is being resynced from here",
     "nothing; drbdadm status {0} shows how far it is",
     false,
     {},
     {}},
    {handler::local_io_error,
     "local-io-error",
     "a disk has failed, with on-io-error call-local-io-error",
     "the disk has failed and is being detached; the data is served by the peer from now on",
     "replace or repair the disk; then, for a new one, drbdadm create-md {1}; and drbdadm attach "
     "{1}",
     true,
     {},
     {}},
    {handler::pri_on_incon_degr,
     "pri-on-incon-degr",
     "this Primary has no good data any more",
     "this Primary has neither a good disk of its own nor a peer with one; its users get errors, "
     "or "
     "wait",
     "bring back the peer, or attach the disk: drbdadm attach {1}",
     true,
     {},
     {}},
    {handler::pri_lost, "pri-lost", "this Primary's data is older than the peer's",
     "the peer has newer data than this Primary", "check that the services run on the peer", true,
     give_way, reboot},
    {handler::pri_lost_after_sb, "pri-lost-after-sb",
     "after a split brain this Primary was chosen to lose its writes",
     "after a split brain this Primary was chosen to give up what it has written since, and is in "
     "use",
     "check that the services run on the peer", true, give_way, reboot},
    {handler::initial_split_brain,
     "initial-split-brain",
     "a split brain was found, whether it is solved or not",
     "both nodes have written while they were disconnected",
     "nothing, unless split-brain follows",
     true,
     {},
     {}},
    {handler::split_brain,
     "split-brain",
     "a split brain was found that no policy solves",
     "both nodes have written while they were disconnected, and stay disconnected",
     "choose the node whose writes since then are to be lost; there: drbdadm secondary {0} and "
     "drbdadm connect --discard-my-data {0}; on the other: drbdadm connect {0}",
     true,
     {},
     {}},
    {handler::out_of_sync,
     "out-of-sync",
     "online verify has found differences",
     "online verify has found blocks that differ between the two disks",
     "look for the cause (memory, controller, a write around the device); lockstep scrub {0} on "
     "the Primary repairs these blocks or says how to",
     true,
     {},
     {}},
    {handler::quorum_lost,
     "quorum-lost",
     "this Primary is cut off from the majority",
     "this Primary is cut off from the majority of the nodes; its writes wait",
     "repair the network, or start corosync and lockstepd on the other nodes: lockstep status",
     true,
     {},
     {}},
    {handler::disconnected,
     "disconnected",
     "the peer is not connected any more",
     "the peer is not connected any more",
     "look at the peer and at the network between the two",
     true,
     {},
     {}},
}};

struct action_entry {
    action what;
    std::string_view word;
    std::string_view sentence;
};

constexpr std::array<action_entry, 10> actions = {{
    {action::nothing, "nothing", "nothing is done"},
    {action::look, "look", "lockstepd looks at the record"},
    {action::freeze, "freeze", "I/O is frozen"},
    {action::detach, "detach", "the disk is detached"},
    {action::demote, "demote", "this node is demoted, with errors for whoever uses the device"},
    {action::connect, "connect", "it connects to the peer again"},
    {action::run, "run", "a command is run"},
    {action::fence_self, "fence-self", "this node is reset at once"},
    {action::reboot, "reboot", "this node is reset and boots again"},
    {action::power_off, "power-off", "this node is switched off"},
}};

constexpr auto words = [] {
    std::array<std::string_view, actions.size()> all;
    for (std::size_t at = 0; at < all.size(); ++at) {
        all[at] = actions[at].word;
    }
    return all;
}();

} // namespace

std::span<const handler_entry> all_handlers() {
    return handlers;
}

const handler_entry& entry_of(handler what) {
    return handlers.at(static_cast<std::size_t>(what));
}

std::optional<handler> handler_called(std::string_view name) {
    const auto found = std::ranges::find(handlers, name, &handler_entry::name);
    return found == handlers.end() ? std::nullopt : std::optional(found->what);
}

std::string_view word_of(action what) {
    return actions.at(static_cast<std::size_t>(what)).word;
}

std::string_view sentence_of(action what) {
    return actions.at(static_cast<std::size_t>(what)).sentence;
}

std::optional<action> action_called(std::string_view word) {
    const auto found = std::ranges::find(actions, word, &action_entry::word);
    return found == actions.end() ? std::nullopt : std::optional(found->what);
}

std::span<const std::string_view> action_words() {
    return words;
}

bool can_refuse(handler what) {
    return what == handler::before_resync_target || what == handler::before_resync_source;
}

} // namespace lockstep::handlers
