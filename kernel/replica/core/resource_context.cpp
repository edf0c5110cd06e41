#include "kernel/replica/core/resource_context.hpp"

#include <utility>

#include <fmt/compile.h>
#include <fmt/format.h>

namespace lockstep::replica {

resource_context::resource_context(std::string given_name, ports& out, memory_pools pools,
                                   const options::resource_options& given,
                                   scrub::runner& scrub_runner)
    : name(std::move(given_name)), world(out), incarnation(out.now() | 1), memory(pools),
      resource_options(given), application_pool(pools.application_requests_max, pools.objects),
      peer_pool(pools.peer_requests_max, pools.objects), scrubs(scrub_runner) {}

resource_context::~resource_context() = default;

void resource_context::drop_pending_work() {
    buried_.clear();
    deferred_.clear();
}

volume* resource_context::find(volume_number number) const {
    const auto found = volumes.find(number);
    return found == volumes.end() ? nullptr : found->second.get();
}

void resource_context::hurry_peers() {
    for (replica::peer* each : peers) {
        each->transfers.hurry();
    }
}

void resource_context::run_deferred() {
    while (!deferred_.empty()) {
        auto action = std::move(deferred_.front());
        deferred_.pop_front();
        action();
    }
}

void resource_context::bury(std::unique_ptr<local_disk> disk) {
    if (disk != nullptr) {
        disk->abandon();
        buried_.push_back(std::move(disk));
    }
}

bool resource_context::is_buried(volume_number number) const {
    return std::ranges::any_of(buried_, [&](const auto& disk) {
        return disk->number() == number && disk->outstanding() > 0;
    });
}

void resource_context::log(log_level level, std::string_view text) const {
    fmt::memory_buffer line;
    fmt::format_to(fmt::appender(line), FMT_COMPILE("{}: "), name);
    line.append(text);
    world.log(level, {line.data(), line.size()});
}

void resource_context::log(log_level level, const volume& about, std::string_view text) const {
    fmt::memory_buffer line;
    fmt::format_to(fmt::appender(line), FMT_COMPILE("{}/{} drbd{}: "), name, about.number,
                   about.minor);
    line.append(text);
    world.log(level, {line.data(), line.size()});
}

void resource_context::log(log_level level, const peer_volume& about, std::string_view text) const {
    log(level, about.own, plane->links.log_prefix(about.peer) + std::string(text));
}

} // namespace lockstep::replica
