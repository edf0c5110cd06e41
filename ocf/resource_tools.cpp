#include "ocf/resource_tools.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/runner.hpp"
#include "agent/drbdsetup/engine_client.hpp"
#include "agent/drbdsetup/engine_kill.hpp"
#include "agent/status/event_reducer.hpp"
#include "ocf/trace.hpp"

namespace lockstep::ocf {

namespace {

constexpr const char* kernel_file = "/proc/drbd"; // there while its module is loaded
constexpr std::chrono::seconds patience_with_query{5};

// The engine's codes are none of OCF's.
tl::unexpected<error> no_state(const std::string& resource, const error& why) {
    return fail(fmt::format("the state of resource {} is not known: {}", resource, why.what), {},
                why.remedy.empty()
                    ? fmt::format("drbdsetup status {} --verbose names what holds it up", resource)
                    : why.remedy,
                code_failure);
}

} // namespace

config::version_numbers driver_version() {
    std::ifstream file(kernel_file);
    std::string word;
    std::array<char, 2> dots{};
    config::version_numbers version{};
    // version: 8.4.11 (api:1/proto:86-101)
    file >> word >> version[0] >> dots[0] >> version[1] >> dots[1] >> version[2];
    if (file && dots == std::array{'.', '.'}) {
        return version;
    }
    return config::compatible_version;
}

program_end run_program(const std::vector<std::string>& words, std::chrono::milliseconds limit,
                        const std::vector<std::string>& more_environment) {
    drbdadm::run_settings settings;
    settings.brief_s = std::max<unsigned>(
        1, static_cast<unsigned>(std::chrono::floor<std::chrono::seconds>(limit).count()));
    drbdadm::run_request request;
    request.words = words;
    request.standard_output = drbdadm::output::capture;
    request.standard_error = drbdadm::output::capture;
    request.own_group = true;
    request.environment = more_environment;
    const drbdadm::run_outcome end = drbdadm::runner(settings).run(request);
    trace(fmt::format("{}: exit {} {}", fmt::join(words, " "), end.code, end.captured_error));
    if (end.timed_out) {
        return {end.code,
                {},
                {fmt::format("{} did not end within {} s", words.front(), settings.brief_s), {}}};
    }
    return {end.code, end.captured_output, read_complaint(end.captured_error)};
}

result<resource_state> resource_tools::look() const {
    const auto engine = drbdsetup::engine_client::open({}, how_.with.resource);
    if (engine) {
        const auto seen = (*engine)->look();
        if (seen) {
            return state_of(*seen);
        }
        if (seen.error().code != drbdsetup::error_engine_gone) {
            return no_state(how_.with.resource, seen.error());
        }
    } else if (engine.error().code != drbdsetup::error_no_engine) {
        return no_state(how_.with.resource, engine.error());
    }
    return ::access(kernel_file, F_OK) == 0 ? look_at_kernel() : resource_state{};
}

result<resource_state> resource_tools::look_at_kernel() const {
    const program_end said =
        run_program({"drbdsetup", "events2", "--now", how_.with.resource}, patience_with_query);
    // Its exit code says nothing: it fails for a resource that it does not have, too.
    const auto listed = status::parse_listing(said.output, how_.with.resource);
    if (!listed) {
        return no_state(how_.with.resource, listed.error());
    }
    return *listed ? state_of(**listed) : resource_state{};
}

owned_fd resource_tools::open_process(std::string_view name) const {
    return drbdsetup::open_process_of({}, how_.with.resource, name);
}

bool resource_tools::kill_engine(const owned_fd& engine, bool with_keeper) const {
    if (with_keeper) {
        drbdsetup::kill_process(open_process("lockstep-keeper"));
    }
    drbdsetup::kill_process(engine);
    drbdsetup::wait_for_end(engine, std::chrono::seconds(1));
    return engine.valid();
}

bool resource_tools::kill_leftover_keeper(std::chrono::milliseconds patience) const {
    const owned_fd keeper = open_process("lockstep-keeper");
    if (drbdsetup::wait_for_end(keeper, patience) || open_engine().valid()) {
        return false;
    }
    drbdsetup::kill_process(keeper);
    return true;
}

// Who was named by the cluster, where drbd.conf leaves a choice.
std::optional<std::string> resource_tools::peer() const {
    const notification& news = how_.news;
    for (const node_names* names :
         {&news.starting, &news.promoting, &news.promoted, &news.unpromoted, &news.demoting}) {
        for (const std::string& each : *names) {
            if (each != how_.node && its_ && its_->peers_to_choose.contains(each)) {
                return each;
            }
        }
    }
    return std::nullopt;
}

deed_end resource_tools::drbdadm(const std::vector<std::string>& command,
                                 std::chrono::milliseconds limit) const {
    std::vector<std::string> words{"drbdadm", "-c", how_.with.config_file};
    if (its_ && its_->stacked) {
        words.emplace_back("-S");
    }
    if (const auto named = peer()) {
        words.insert(words.end(), {"--peer", *named});
    }
    words.insert(words.end(), command.begin(), command.end());
    words.push_back(how_.with.resource);
    const program_end end =
        run_program(words, limit, {"OCF_RESKEY_unfence_extra_args=" + how_.with.unfence_arguments});
    return {end.code, end.said};
}

deed_end resource_tools::carry_out(deed what, const resource_state& now,
                                   std::chrono::milliseconds limit) const {
    const auto directly = [&](const std::vector<std::string>& words) {
        const program_end end = run_program(words, limit);
        return deed_end{end.code, end.said};
    };
    switch (what) {
    case deed::check_resize:
        return drbdadm({"check-resize"}, limit);
    case deed::adjust:
        return drbdadm({"adjust"}, limit);
    case deed::adjust_disks:
        return drbdadm({"adjust", "--skip-net"}, limit);
    case deed::promote:
        return drbdadm({"primary"}, limit);
    case deed::demote:
        return its_ || now.minors.empty()
                   ? drbdadm({"secondary"}, limit)
                   : directly({"drbdsetup", "secondary", std::to_string(now.minors.front())});
    case deed::take_down:
        return its_ ? drbdadm({"down"}, limit)
                    : directly({"drbdsetup", "down", how_.with.resource});
    case deed::none:
    case deed::end:
        break;
    }
    return {};
}

} // namespace lockstep::ocf
