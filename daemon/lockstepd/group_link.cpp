#include "daemon/lockstepd/group_link.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

group_link::group_link(const node_environment& env, hooks calls)
    : env_(env), calls_(std::move(calls)),
      responsive_(env.cluster.self, stall_limit(),
                  {[this](const auto& what) { send(effects::send{what}); },
                   [this](const node_set& members) { members_changed(members); }}),
      group_(env.loop, "lockstep", *this) {}

arbiter::instant group_link::stall_limit() const {
    return static_cast<arbiter::instant>(
        std::chrono::nanoseconds(2 * env_.cluster.detection).count());
}

void group_link::send(const effects::send& order) {
    std::vector<std::byte> bytes;
    if (const auto* const of_arbiter = std::get_if<arbiter::message>(&order.what)) {
        bytes = arbiter::encode(*of_arbiter, order.format);
    } else {
        const auto* const of_files = std::get_if<apply::message>(&order.what);
        const std::string text =
            of_files != nullptr ? apply::encode(*of_files)
                                : supervision::encode(std::get<supervision::message>(order.what));
        const const_byte_span all = std::as_bytes(std::span(text));
        bytes.assign(all.begin(), all.end());
    }
    env_.deferred.add([this, bytes = std::move(bytes)] { group_.broadcast(bytes); });
}

bool group_link::send(const supervision::message& what) {
    const bool is_understood = env_.core.book().format() >= supervision::format_for(what);
    if (is_understood) {
        send(effects::send{what});
    }
    return is_understood;
}

void group_link::alone() {
    log_error(
        "corosync is not running, or this daemon is not in its group: no failover is possible");
    responsive_.configured({});
}

void group_link::members_changed(const node_set& members) {
    for (const node_id each : responsive_.silent()) {
        log_error(fmt::format("the daemon of node {} did not answer, and is excluded until it does",
                              env_.cluster.name_of(each)));
    }
    std::string names;
    for (const node_id each : members) {
        names += " " + env_.cluster.name_of(each);
    }
    if (!members.empty()) {
        log_notice(fmt::format("the daemons of nodes{} are online", names));
    }
    calls_.members_changed({members});
}

void group_link::delivered(node_id from, const_byte_span bytes) {
    responsive_.heard(from);
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    const result<> taken =
        apply::is_message(text) ? apply::decode_message(text).map([&](const apply::message& what) {
            calls_.received({from, what});
        })
        : text.starts_with('{')
            ? supervision::decode_message(text).map([&](const supervision::message& what) {
                  responsive_.received(from, what);
                  calls_.received({from, what});
              })
            : arbiter::decode_message(bytes).map([&](const arbiter::message& what) {
                  if (const auto* const first = std::get_if<arbiter::present>(&what)) {
                      responsive_.announced(from, first->newest);
                  }
                  calls_.received({from, what});
              });
    if (!taken) {
        log_error(fmt::format("a message of node {} is ignored: {}", env_.cluster.name_of(from),
                              taken.error().text()));
    }
}

} // namespace lockstep::daemon
