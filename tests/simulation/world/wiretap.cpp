#include "wiretap.hpp"

namespace lockstep::simulation {

wiretap::wiretap(mesh_world& in, unsigned tested, unsigned stand_in)
    : world_(in), tested_(tested), stand_in_(stand_in) {
    network& link = in.between(tested, stand_in);
    link.faults.cuts_anywhere = false;
    link.tamper = [this](unsigned side, channel by, std::vector<std::byte>& bytes) {
        pass((side == 0) == (tested_ < stand_in_) ? tested_ : stand_in_, by, bytes);
    };
}

void wiretap::deliver(const packet& made, channel by) {
    if (world_.nodes[tested_]->receive(
            by, made.bytes, *world_.engine(tested_).find_peer(stand_in_)) != made.bytes.size()) {
        world_.fail_with("the tested node does not read");
    }
}

void wiretap::pass(unsigned from, channel by, std::vector<std::byte>& bytes) {
    constexpr std::ptrdiff_t mark_at = 28; // in CONNECTION_FEATURES, which has the oldest header
    std::vector<std::byte>& rest = incomplete_[{from, by}];
    if (const auto first = wire::decode_header(bytes, {})) {
        rest.clear();
        connections_ += from == tested_ ? 1 : 0;
        if (from == stand_in_ && hides_mark_) {
            std::fill(bytes.begin() + mark_at, bytes.begin() + 8 + first->length, std::byte{});
        }
        return;
    }
    rest.insert(rest.end(), bytes.begin(), bytes.end());
    bytes.clear();
    while (rest.size() >= rules.header_bytes()) {
        const wire::header head = wire::decode_header(rest, rules).value();
        if (rest.size() < head.bytes() + head.length) {
            return;
        }
        const auto end = rest.begin() + static_cast<std::ptrdiff_t>(head.bytes() + head.length);
        packet next{from, head, {rest.begin(), end}};
        rest.erase(rest.begin(), end);
        if (from == tested_) {
            said_.push_back(next);
        }
        if (rewrite) {
            rewrite(next);
        }
        bytes.insert(bytes.end(), next.bytes.begin(), next.bytes.end());
    }
}

} // namespace lockstep::simulation
