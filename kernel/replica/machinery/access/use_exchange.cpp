#include "kernel/replica/machinery/access/use_exchange.hpp"

#include <algorithm>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

use_exchange::use_exchange(resource_context& context)
    : context_(context), alarm_(context.clock, [] {}), ping_(context.clock, [this] {
          for (peer* each : context_.peers) {
              each->keepalive.probe();
          }
      }) {}

bool use_exchange::has_peer_with_auto_promote() const {
    return std::ranges::any_of(context_.peers, [this](const peer* each) {
        return each->use.received.has_auto_promote || context_.now() < each->use.may_read_until;
    });
}

bool use_exchange::has_promoting_peer() const {
    return std::ranges::any_of(context_.peers, [](const peer* each) {
        return each->use.received.is_promoting && !each->net.allow_two_primaries;
    });
}

bool use_exchange::has_lasting_primary() const {
    return std::ranges::any_of(context_.peers, [](const peer* each) {
        return each->common.peer_role == role::primary && !each->use.received.is_reading;
    });
}

const peer* use_exchange::reading_peer() const {
    const auto found = std::ranges::find_if(context_.peers, [](const peer* each) {
        return each->use.received.is_reading && each->common.peer_role != role::primary;
    });
    return found != context_.peers.end() ? *found : nullptr;
}

bool use_exchange::may_have_lost_reader() {
    instant end = 0;
    for (const peer* each : context_.peers) {
        end = std::max(end, each->use.may_read_until);
    }
    if (context_.now() < end) {
        alarm_.arm_earlier(end);
    }
    return context_.now() < end;
}

void use_exchange::ask() {
    ++query_;
    asked_at_ = context_.now();
    ping_.arm(asked_at_);
}

bool use_exchange::has_answers() {
    return std::ranges::all_of(context_.peers, [this](const peer* each) {
        const instant end = asked_at_ + deciseconds(each->net.timeout_ds);
        if (!each->use.received.has_auto_promote || each->use.received.answered == query_ ||
            context_.now() >= end) {
            return true;
        }
        alarm_.arm_earlier(end);
        return false;
    });
}

bool use_exchange::take_queries() {
    bool is_asked = false;
    for (peer* each : context_.peers) {
        is_asked |= std::exchange(each->use.checking_for, each->use.received.query) !=
                    each->use.received.query;
    }
    return is_asked;
}

void use_exchange::send(bool has_checked, bool is_reading, bool is_promoting) {
    if (is_reading && !ping_.armed()) {
        ping_.arm(context_.now() + peer_use::reader_ping_interval);
    }
    for (peer* each : context_.peers) {
        const wire::use_notice next{
            query_, has_checked ? each->use.checking_for : each->use.sent.answered,
            context_.resource_options.auto_promote, is_reading, is_promoting};
        if (next != each->use.sent && each->link.up && !each->handshake.before_parameters() &&
            each->link.rules.checks_integrity &&
            (each->handshake.peer_rules() & rule_knows_use_notice) != 0) {
            each->use.sent = next;
            each->link.send(channel::data, 0, wire::command::use_notice, next);
        }
    }
}

} // namespace lockstep::replica
