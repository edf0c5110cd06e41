#include "daemon/lockstepd/control/clients.hpp"

#include <utility>

namespace lockstep::daemon {

client_number control_clients::connected(sender send) {
    senders_[++last_] = std::move(send);
    return last_;
}

void control_clients::received(client_number from, std::string_view text) {
    if (const auto read = parse_request(text)) {
        user_.asked(from, *read);
    } else {
        reply(from, {2, read.error().text()});
    }
}

void control_clients::disconnected(client_number who) {
    if (senders_.erase(who) != 0) {
        user_.left(who);
    }
}

void control_clients::reply(client_number to, const answer& what) {
    if (const auto found = senders_.find(to); found != senders_.end()) {
        const sender send = found->second; // a failed send may disconnect the client
        send(text_of(what));
    }
}

} // namespace lockstep::daemon
