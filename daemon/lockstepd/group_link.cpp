#include "daemon/lockstepd/group_link.hpp"

#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/codec.hpp"
#include "daemon/lockstepd/log.hpp"

namespace lockstep::daemon {

using arbiter::node_id;
using arbiter::node_set;

group_link::group_link(const node_environment& env, hooks calls)
    : env_(env), calls_(std::move(calls)),
      responsive_(env.cluster.self, stall_limit(),
                  {[this](const auto& what) { send_to_all_versions(what); },
                   [this](const node_set& members) { members_changed(members); }}),
      group_(env.loop, "lockstep", *this) {}

arbiter::instant group_link::stall_limit() const {
    return static_cast<arbiter::instant>(
        std::chrono::nanoseconds(2 * env_.cluster.detection).count());
}

void group_link::broadcast(const arbiter::message& what) {
    env_.deferred.add(
        [this, bytes = arbiter::encode(what, calls_.format())] { group_.broadcast(bytes); });
}

void group_link::send_to_all_versions(const supervision::message& what) {
    env_.deferred.add([this, text = supervision::encode(what)] {
        group_.broadcast(std::as_bytes(std::span(text)));
    });
}

bool group_link::understands_supervision() const {
    return calls_.format() >= arbiter::codec_format_of_supervision;
}

bool group_link::send(const supervision::message& what) {
    const bool is_understood = calls_.format() >= supervision::format_for(what);
    if (is_understood) {
        send_to_all_versions(what);
    }
    return is_understood;
}

void group_link::send(const apply::message& what) {
    env_.deferred.add(
        [this, bytes = apply::encode(what)] { group_.broadcast(std::as_bytes(std::span(bytes))); });
}

void group_link::alone() {
    log_error(
        "corosync is not running, or this daemon is not in its group: no failover is possible");
    responsive_.configured({});
}

void group_link::problem(const std::string& what) {
    log_error(what);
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
    calls_.members_changed(members);
}

void group_link::delivered(node_id from, const_byte_span bytes) {
    responsive_.heard(from);
    const std::string_view text(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    const result<> taken =
        apply::is_message(text) ? apply::decode_message(text).map([&](const apply::message& what) {
            calls_.files_message(from, what);
        })
        : text.starts_with('{')
            ? supervision::decode_message(text).map([&](const supervision::message& what) {
                  responsive_.received(from, what);
                  calls_.supervision_message(from, what);
              })
            : arbiter::decode_message(bytes).map([&](const arbiter::message& what) {
                  if (const auto* const first = std::get_if<arbiter::present>(&what)) {
                      responsive_.announced(from, first->newest);
                  }
                  calls_.arbiter_message(from, what);
              });
    if (!taken) {
        log_error(fmt::format("a message of node {} is ignored: {}", env_.cluster.name_of(from),
                              taken.error().text()));
    }
}

} // namespace lockstep::daemon
