#include "kernel/replica/core/helpers.hpp"

#include <fmt/format.h>

#include "kernel/replica/core/resource_context.hpp"

namespace lockstep::replica {

std::uint64_t helpers::call(helper_call out, std::function<void(int)> done) {
    out.id = next_id_++;
    out.link = context_.peers.front()->link.serial; // only the handlers of a pair use it
    running_.emplace(out.id, running{out.name, context_.now(), std::move(done)});
    context_.log(log_level::info,
                 out.reason.empty() ? fmt::format("helper command: {}", out.name)
                                    : fmt::format("helper command: {} ({})", out.name, out.reason));
    context_.world.run_helper(out);
    context_.world.changed();
    return out.id;
}

void helpers::call_for_volume(std::string_view name, volume& target,
                              std::function<void(int)> done) {
    helper_call out;
    out.name = name;
    out.for_volume = true;
    out.volume = target.number;
    call(std::move(out), std::move(done));
}

void helpers::call_for_peer(std::string_view name, peer_volume& there,
                            std::function<void(int)> done) {
    helper_call out;
    out.name = name;
    out.for_volume = true;
    out.volume = there.number;
    out.peer = there.peer.id;
    call(std::move(out), std::move(done));
}

void helpers::call_for_resource(std::string_view name, std::string_view reason,
                                std::function<void(int)> done) {
    helper_call out;
    out.name = name;
    out.reason = reason;
    call(std::move(out), std::move(done));
}

void helpers::finished(std::uint64_t id, int exit_code) {
    const auto found = running_.find(id);
    if (found == running_.end()) {
        return;
    }
    running ended = std::move(found->second);
    running_.erase(found);
    context_.log(
        log_level::info,
        fmt::format("helper command: {} exit code {} after {:.3f} s", ended.name, exit_code,
                    static_cast<double>(context_.now() - ended.begun) / nanoseconds_per_second));
    context_.world.changed();
    if (ended.done) {
        ended.done(exit_code);
    }
}

} // namespace lockstep::replica
