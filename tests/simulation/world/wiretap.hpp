// The packets between two nodes of a mesh in the language of DRBD 9. With it a node of our own
// stands in for one that says what only DRBD says.
#pragma once

#include "kernel/state/transition.hpp"
#include "kernel/wire/io_payloads.hpp"
#include "kernel/wire/numbered_payloads.hpp"
#include "kernel/wire/payload.hpp"
#include "kernel/wire/state_payloads.hpp"
#include "mesh_world.hpp"

namespace lockstep::simulation {

class wiretap {
public:
    static constexpr wire::protocol rules{wire::numbered_version_max, wire::feature::numbered};

    struct packet {
        unsigned from;
        wire::header head;
        std::vector<std::byte> bytes; // with the header; none: it is lost

        template <class X>
        X as() const {
            return wire::decode<X>(head.code, const_byte_span(bytes).subspan(head.bytes()), rules)
                .value();
        }
        template <class X>
        void become(const X& value) {
            bytes.resize(wire::bitmap_packet_bytes_max);
            bytes.resize(wire::encode_packet(bytes, rules, head.volume, head.code, value));
        }
    };

    // No packet may be under way, now and at each say().
    wiretap(mesh_world& in, unsigned tested, unsigned stand_in);
    ~wiretap() { world_.between(tested_, stand_in_).tamper = {}; }
    wiretap(const wiretap&) = delete;
    wiretap& operator=(const wiretap&) = delete;

    std::function<void(packet&)> rewrite;

    // To the tested node, behind the back of the other.
    template <class X>
    void say(wire::command code, const X& value, std::uint16_t volume = 0,
             channel by = channel::data) {
        packet made{stand_in_, wire::make_header(rules, volume, code, 0), {}};
        made.become(value);
        deliver(made, by);
    }
    // By the tested node.
    template <class X>
    std::vector<X> said(wire::command code) const {
        std::vector<X> found;
        for (const packet& each : said_) {
            if (each.head.code == code) {
                found.push_back(each.as<X>());
            }
        }
        return found;
    }
    unsigned new_connections() const { return connections_; }
    // From the next connection on. The stand-in has to speak first, so its node id is the higher
    // one.
    void pass_for_drbd() { hides_mark_ = true; }

private:
    void deliver(const packet& made, channel by);
    void pass(unsigned from, channel by, std::vector<std::byte>& bytes);

    mesh_world& world_;
    unsigned tested_;
    unsigned stand_in_;
    unsigned connections_ = 0;
    bool hides_mark_ = false;
    std::vector<packet> said_;
    std::map<std::pair<unsigned, channel>, std::vector<std::byte>> incomplete_;
};

} // namespace lockstep::simulation
