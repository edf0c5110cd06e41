// simulate [--seed N|random] [--count N] [--seconds S] [--verbose]: random histories of a pair,
// from seed N on. TAP output; a seed that fails is printed and replays exactly. long_run.py runs
// hundreds of thousands of them on all processors.
#include <array>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string>
#include <string_view>
#include <utility>

#include <malloc.h>
#include <sys/mman.h>
#include <sys/time.h>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "kernel/base/marker.hpp"
#include "random_run.hpp"
#include "simulation/world/trace_digest.hpp"

namespace {

using namespace lockstep::simulation;

struct totals {
    std::uint64_t runs = 0;
    std::uint64_t requests = 0;
    std::uint64_t crashes = 0;
    std::uint64_t promotions = 0;
    std::uint64_t failures = 0;
    std::uint64_t reached_marker = 0;
};

std::uint64_t running_seed = 0;
std::string wanted_marker;
bool marker_is_reached = false; // by the running seed

// Of the processor's time: a history takes some milliseconds, the longest ones seconds.
constexpr itimerval time_max = {.it_interval = {}, .it_value = {.tv_sec = 300, .tv_usec = 0}};

// A check in the replica that fails ends the program, and so does a history that does not end;
// which seed it was is said all the same.
void say_seed(int signal) {
    fmt::print("# seed {}: {}\nnot ok 1 - simulation\n", running_seed,
               signal == SIGPROF ? "it does not end" : "a check failed");
    std::fflush(stdout);
    std::signal(signal, SIG_DFL);
    std::raise(signal);
}

// What repeats one of them.
std::string command_of(const run_options& options, const std::string& program, bool cluster) {
    const std::array<std::pair<bool, std::string_view>, 30> flags = {{
        {options.all_faults, "--all-faults"},
        {options.primaries, "--primaries"},
        {options.partial, "--partial"},
        {options.maintenance, "--maintenance"},
        {options.distant, "--distant"},
        {options.mesh, "--mesh"},
        {options.varied, "--varied"},
        {options.pass_on, "--pass-on"},
        {options.mixed, "--mixed"},
        {cluster, "--cluster"},
        {options.wide, "--wide"},
        {options.large, "--large"},
        {options.commits, "--commits"},
        {options.caches, "--caches"},
        {options.write_back, "--write-back"},
        {options.growing, "--growing"},
        {options.commands, "--commands"},
        {options.recovering, "--recovering"},
        {options.indirect, "--indirect"},
        {options.protocols, "--protocols"},
        {options.edges, "--edges"},
        {options.dense, "--dense"},
        {options.swarm, "--swarm"},
        {options.quorum_device, "--quorum-device"},
        {options.congested, "--congested"},
        {options.foreign, "--foreign"},
        {options.numbered, "--numbered"},
        {options.v09, "--v09"},
        {options.ignore_flush, "--ignore-flush"},
        {options.ignore_fua, "--ignore-fua"},
    }};
    std::string words = program;
    for (const auto& [given, name] : flags) {
        words += given ? fmt::format(" {}", name) : "";
    }
    words += options.steps != 0 ? fmt::format(" --steps {}", options.steps) : "";
    words += options.node_id ? fmt::format(" --node-id {}", *options.node_id) : "";
    words += options.story.empty() ? "" : fmt::format(" --story {}", options.story);
    return words + fmt::format(" --seed {} --verbose", options.seed);
}

double seconds_since(std::chrono::steady_clock::time_point start) {
    return std::chrono::duration<double>(std::chrono::steady_clock::now() - start).count();
}

// Histories give back and take the same memory again and again: the allocator is to keep it, in
// huge pages where the kernel has some.
void prepare_heap() {
    constexpr std::size_t huge_page_bytes = 2U << 20U;
    constexpr std::size_t heap_bytes = 64 * huge_page_bytes;
    mallopt(M_TRIM_THRESHOLD, 1 << 30);
    mallopt(M_MMAP_THRESHOLD, 1 << 30);
    if (void* const heap = std::aligned_alloc(huge_page_bytes, heap_bytes)) {
        madvise(heap, heap_bytes, MADV_HUGEPAGE);
        std::free(heap);
    }
}

} // namespace

int main(int argc, char** argv) try {
    prepare_heap();
    CLI::App app("random histories of two nodes in virtual time");
    run_options options;
    std::uint64_t count = 0;
    double seconds = 0;
    std::uint64_t failures_max = 1;
    std::string seed = "1";
    bool cluster = false;
    app.add_flag("--cluster", cluster, "three to five nodes with daemons, in place of a pair");
    app.add_flag("--mesh", options.mesh, "three to five replicas, in place of a pair");
    app.add_flag("--varied", options.varied, "with fencing, or a node under protocol A or B")
        ->needs("--mesh")
        ->excludes("--cluster");
    app.add_flag("--mixed", options.mixed, "in the language of DRBD 9")
        ->needs("--mesh")
        ->excludes("--cluster");
    app.add_flag("--pass-on", options.pass_on, "disks fail often, under on-io-error pass_on")
        ->needs("--mesh")
        ->excludes("--cluster", "--mixed");
    app.add_flag("--maintenance", options.maintenance, "disks are restored, replaced and scrubbed")
        ->excludes("--cluster", "--varied", "--mixed");
    app.add_flag("--partial", options.partial,
                 "a cluster in which one part at a time fails or hangs")
        ->excludes("--cluster", "--varied", "--mixed", "--maintenance");
    app.add_flag("--distant", options.distant,
                 "an asynchronous node can take over at any event, and does so in the end")
        ->excludes("--cluster", "--varied", "--mixed", "--maintenance", "--partial");
    app.add_option("--seed", seed, "first seed, or `random`");
    app.add_option("--count", count, "seeds to run; without --seconds 1");
    app.add_option("--seconds", seconds, "stop after so much time, however many seeds are left");
    app.add_option("--steps", options.steps, "steps of each round instead of a random number");
    app.add_option("--failures", failures_max, "go on until so many seeds have failed");
    app.add_flag("--wide", options.wide, "the activity log covers a tenth of the device");
    app.add_flag("--large", options.large, "with --wide: write-intent marks come and go")
        ->needs("--wide")
        ->excludes("--cluster", "--maintenance", "--partial");
    app.add_flag("--commits", options.commits, "clients often flush after a single write");
    app.add_flag("--caches", options.caches, "some disks have no cache, or only say so")
        ->excludes("--maintenance", "--partial", "--distant");
    app.add_flag("--write-back", options.write_back, "only flushes and FUA wait for the peers")
        ->excludes("--maintenance", "--partial", "--distant");
    app.add_flag("--growing", options.growing, "the disks become larger now and then");
    app.add_flag("--commands", options.commands, "administrators type one after the other");
    app.add_flag("--indirect", options.indirect,
                 "with --mesh: a stale node reaches only a Secondary");
    app.add_flag("--protocols", options.protocols, "with --mesh: a protocol changes online");
    app.add_flag("--primaries", options.primaries, "several nodes are Primary at once")
        ->needs("--mesh")
        ->excludes("--cluster", "--varied", "--mixed", "--protocols");
    app.add_flag("--recovering", options.recovering, "engines are replaced under their clients");
    app.add_flag("--edges", options.edges,
                 "faults and commands come just after a state has changed");
    app.add_flag("--dense", options.dense, "more faults and commands, on small devices");
    app.add_flag("--swarm", options.swarm, "few kinds of faults and commands in each history");
    app.add_flag("--quorum-device", options.quorum_device, "two nodes and a quorum device")
        ->needs("--cluster");
    app.add_flag("--all-faults", options.all_faults, "every fault of machines, links and disks")
        ->excludes("--maintenance", "--partial");
    app.add_flag("--congested", options.congested, "on-congestion is pull-ahead or disconnect")
        ->excludes("--cluster", "--mixed");
    app.add_flag("--foreign", options.foreign, "each node takes the other for the in-kernel DRBD")
        ->excludes("--cluster");
    app.add_flag("--numbered", options.numbered, "for DRBD 9: protocol versions 118 to 122")
        ->excludes("--cluster");
    app.add_flag("--v09", options.v09, "the metadata of a pair are of DRBD 9")
        ->excludes("--cluster");
    app.add_option("--node-id", options.node_id, "of the first node; the other has the next one")
        ->check(CLI::Range(0U, 30U));
    app.add_option("--story", options.story, "how each round ends")
        ->check(
            CLI::IsMember({"resync", "demote", "alone", "forget", "detach", "takeover", "lie"}));
    app.add_option(
        "--reaches", wanted_marker,
        "list the seeds that reach this marker of kernel/base/marker.hpp; fail if none does");
    app.add_flag("--verbose", options.verbose, "print the logs of both nodes");
    app.add_flag_callback(
        "--digest", [] { trace_digest = 0; }, "print a digest of each run, to compare two builds");
    app.add_flag("--ignore-flush", options.ignore_flush, "sabotage: disks do not flush");
    app.add_flag("--ignore-fua", options.ignore_fua, "sabotage: disks do not honour FUA");
    for (const char* each :
         {"--growing", "--commands", "--edges", "--swarm", "--foreign", "--quorum-device",
          "--numbered", "--v09", "--story", "--ignore-flush", "--ignore-fua"}) {
        app.get_option("--mesh")->excludes(each);
    }
    CLI11_PARSE(app, argc, argv);
    if (options.mesh && cluster && (options.wide || options.dense || options.recovering)) {
        return app.exit(CLI::ExcludesError("--mesh --cluster", "the other variants"));
    }
    if (options.node_id && !options.v09 && !options.numbered) {
        return app.exit(CLI::RequiresError("--node-id", "--v09 or --numbered"));
    }
    options.seed = seed == "random" ? std::random_device{}() : std::stoull(seed);
    if (count == 0) {
        count = seconds > 0 ? ~std::uint64_t{0} : 1;
    }

    std::setvbuf(stdout, nullptr, _IOLBF, 4096);
    std::signal(SIGABRT, say_seed);
    std::signal(SIGPROF, say_seed);
    fmt::print("# from seed {} on\n", options.seed);
    const auto start = std::chrono::steady_clock::now();
    totals all;
    lockstep::on_marker = [](std::string_view name) { marker_is_reached |= name == wanted_marker; };
    for (std::uint64_t index = 0; index < count && all.failures < failures_max; ++index) {
        if (seconds > 0 && seconds_since(start) > seconds) {
            break;
        }
        running_seed = options.seed;
        setitimer(ITIMER_PROF, &time_max, nullptr);
        const auto run = options.mesh ? (cluster ? run_mesh_cluster : run_mesh)
                                      : (cluster ? run_cluster : run_random);
        const auto result = options.maintenance ? run_maintenance(options)
                            : options.distant   ? run_distant(options)
                            : options.partial   ? run_partial_failures(options)
                                                : run(options);
        if (trace_digest) {
            fmt::print("# digest of seed {}: {:016x}\n", options.seed,
                       std::exchange(*trace_digest, 0));
        }
        if (std::exchange(marker_is_reached, false)) {
            ++all.reached_marker;
            fmt::print("# reached by seed {}\n", options.seed);
        }
        ++all.runs;
        all.requests += result.requests;
        all.crashes += result.crashes;
        all.promotions += result.promotions;
        if (!result.failure.empty()) {
            ++all.failures;
            fmt::print("# seed {} ({}): {}\n# again: {}\n", options.seed, result.settings,
                       result.failure, command_of(options, argv[0], cluster));
        }
        ++options.seed;
    }
    if (!wanted_marker.empty() && all.reached_marker == 0) {
        ++all.failures;
        fmt::print("# no seed reaches the marker {}; search one with a larger --count\n",
                   wanted_marker);
    }
    fmt::print("{} 1 - simulation of {} seeds keeps every promise\n",
               all.failures == 0 ? "ok" : "not ok", all.runs);
    fmt::print("# {} requests, {} crashes, {} promotions, {:.1f} s\n1..1\n", all.requests,
               all.crashes, all.promotions, seconds_since(start));
    return all.failures == 0 ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 2;
}
