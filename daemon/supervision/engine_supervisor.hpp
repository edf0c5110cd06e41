// The deadlines of one engine and its parts, and what is done when they pass. Sans I/O.
//
//   part           fault                reported   remedy
//   engine         does not answer      2 s        killed after 8 s
//   engine         has died             at once    started again, with backoff
//   keeper         dead or hung         by engine  the services move, then the engine is killed
//   disk           does not answer      8 s        detached after 30 s; attached when it answers
//   disk           has returned errors  at once    attach is tried for a minute, once an hour
//   fence handler  does not ask us      5 s        started again, with backoff
//
// Where Pacemaker manages the resource, it is told of a dead engine or keeper, and restarts them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/supervision/messages.hpp"
#include "daemon/supervision/slowness.hpp"
#include "kernel/control/protocol/snapshot.hpp"

namespace lockstep::supervision {

struct engine_sample {
    std::optional<control::snapshot> state; // the last answer of an engine that runs
    instant silent_for = 0;
    bool has_died = false;
    instant answer_took = 0;
    int successor = 0; // its pid, if it has taken over from another engine
};

// What this daemon knows of the fence-peer calls of a resource.
struct fence_calls {
    bool waits = false; // for an answer of this daemon
    // Questions that were obsolete. DRBD has no exit code for that, so the engine counts failures.
    std::uint32_t void_answers = 0;
};

struct engine_context {
    bool is_managed = false;    // lockstepd or Pacemaker places it, and it is not in maintenance
    bool is_pacemakers = false; // Pacemaker stops and starts the engine
    bool services_are_stopped = false;
    bool must_step_down = false;
    bool forced_demotion_failed = false;
    fence_calls fence_handler{};
    bool peer_disk_hangs = false;
    bool disk_is_being_probed = false;               // by an earlier attach_disk
    std::map<unsigned, std::string> missing_disks{}; // paths that do not exist, by volume
};

struct remedy {
    enum class action : std::uint8_t {
        kill_engine,
        kill_keeper,
        start_engine,
        tell_pacemaker,
        detach_disk,
        attach_disk,
        restart_fence_handler
    };
    action what;
    std::string reason; // a sentence for the log
    control::volume_snapshot volume{};
};

struct diagnosis {
    std::vector<fault> faults;
    std::string obstacle; // why this node should not be Primary
    std::vector<remedy> remedies;
    bool disk_hangs = false;
};

// A condition that must last for some time. Each time that it has, the next wait is twice as long.
class backoff {
public:
    explicit backoff(instant first) : first_(first) {}
    bool is_due(bool holds, instant now);

private:
    instant first_;
    unsigned times_ = 0;
    instant due_at_ = arbiter::never;
    instant last_due_ = 0;
};

class engine_supervisor {
public:
    explicit engine_supervisor(std::string resource) : resource_(std::move(resource)) {}

    diagnosis examine(const engine_sample& sample, const engine_context& context, instant now);

private:
    struct watched_disk {
        std::optional<control::volume_snapshot> attached; // as it last was
        bool was_detached = false; // `drbdadm up` and `down` pass through that state
        bool has_hung = false;
        instant attach_until = 0;
        instant errors_forgiven_from = 0;
        backoff attach{2 * second};
        std::uint64_t stalled_ms = 0;
        slowness speed;
    };

    void tell_pacemaker(const engine_sample& sample, const engine_context& context,
                        diagnosis& found);
    void examine_speed(const engine_sample& sample, instant now, diagnosis& found);
    void report_brief_faults(const control::snapshot& state, const engine_context& context,
                             instant now, diagnosis& found);
    void examine_keeper(const control::snapshot& state, const engine_context& context,
                        diagnosis& found) const;
    void examine_disk(const control::snapshot& state, const control::volume_snapshot& volume,
                      const engine_context& context, instant now, diagnosis& found);

    bool has_fence_handler_failed(std::uint32_t failures, std::uint32_t void_answers, instant now);

    static void examine_detached(watched_disk& disk, const control::volume_snapshot& volume,
                                 instant now);

    std::string resource_;
    backoff restart_{2 * second};
    slowness speed_;
    instant stall_shown_until_ = 0;
    instant keeper_stall_shown_until_ = 0;
    instant fence_peer_failure_shown_until_ = 0;
    std::optional<int> successor_; // of the last sample with a state
    instant replacement_shown_until_ = 0;
    std::optional<std::uint32_t> fence_peer_failures_; // of the last sample
    std::uint32_t void_answers_ = 0;                   // likewise
    std::uint32_t failures_expected_ = 0;              // by answers that the engine has not counted
    instant failures_expected_until_ = 0;
    backoff fence_handler_{5 * second};
    instant distrusted_until_ = 0;   // an engine that stalls repeatedly may fail a takeover
    bool was_primary_ = false;       // when the engine last answered
    bool is_pacemaker_told_ = false; // of the present failure
    bool fence_handler_is_stuck_ = false;
    std::map<std::uint32_t, watched_disk> disks_; // by volume
};

} // namespace lockstep::supervision
