#include "kernel/replica/pair/continuity.hpp"

#include <fmt/format.h>

#include "kernel/replica/pair/control.hpp"

namespace lockstep::replica {

namespace {

bool is_in_sync(const volume& target) {
    return target.has_disk() && at_peer(target).state.connection >= connection::connected &&
           target.state.disk == disk::up_to_date &&
           at_peer(target).state.peer_disk == disk::up_to_date;
}

// Without the bit of the role. Another disk, or one that was changed meanwhile, has another one.
std::string line_of(const volume& target) {
    return fmt::format("{}:{:016X}\n", target.number, target.disk->generation().current & ~1ULL);
}

} // namespace

continuity::continuity(machinery& all) : all_(all), kept_(all.world.kept_note()) {}

void continuity::look() {
    const bool in_sync = all_volumes(all_, is_in_sync);
    const bool some_fail = !all_volumes(all_, [](const volume& each) {
        return each.state.disk != disk::failed || !each.io_error_seen;
    });
    unbroken_ = in_sync ? peer_of(all_).net.protocol == options::protocol::c
                        : unbroken_ &&
                              all_volumes(all_, [](const volume& each) { return each.has_disk(); });
    if (unbroken_ && in_sync) {
        keep(generations());
    } else if (in_sync || some_fail) {
        keep({});
    }
}

void continuity::disk_attached() {
    const bool complete = all_volumes(all_, [](const volume& each) { return each.has_disk(); });
    unbroken_ |= complete && kept_ == generations();
}

bool continuity::has_all(const volume& target) const {
    const disk own = own_disk_state(target);
    return own > disk::outdated && ("\n" + kept_).find("\n" + line_of(target)) != std::string::npos;
}

std::string continuity::generations() const {
    std::string text;
    for (const auto& [number, each] : all_.volumes) {
        text += line_of(*each);
    }
    return text;
}

void continuity::keep(const std::string& note) {
    if (note != kept_) {
        kept_ = note;
        all_.world.keep_note(note);
    }
}

} // namespace lockstep::replica
