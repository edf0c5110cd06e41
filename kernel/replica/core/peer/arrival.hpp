// One received packet without data, decoded for the function that it is given to.
#pragma once

#include "kernel/replica/core/peer/peer.hpp"

namespace lockstep::replica {

struct arrival {
    peer& from;
    const wire::header& head;
    const_byte_span payload;

    // A malformed payload drops the connection. The result is always true, for "handled".
    template <class Payload, class Use>
    bool as(Use use) const {
        const auto value = wire::decode<Payload>(head.code, payload, from.link.rules);
        value ? use(*value)
              : from.receiver.malformed(wire::belongs_on(head.code, wire::socket_kind::meta)
                                            ? channel::meta
                                            : channel::data,
                                        value.error());
        return true;
    }

    // The same for a method, whose last parameter gives the type of the payload.
    template <class Part, class Payload>
    bool to(Part& part, void (Part::*use)(const Payload&)) const {
        return as<Payload>([&](const Payload& said) { (part.*use)(said); });
    }
    template <class Part, class Payload>
    bool to(Part& part, void (Part::*use)(peer_volume&, const Payload&), peer_volume& there) const {
        return as<Payload>([&](const Payload& said) { (part.*use)(there, said); });
    }
    // Ignores a packet for a volume that this node does not have.
    template <class Payload>
    bool for_volume(void (*use)(peer_volume&, const Payload&)) const {
        peer_volume* const there = from.find(head.volume);
        return there == nullptr || as<Payload>([&](const Payload& said) { use(*there, said); });
    }
};

} // namespace lockstep::replica
