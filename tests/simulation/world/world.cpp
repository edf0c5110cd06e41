#include "world.hpp"

#include <cstdio>
#include <cstring>
#include <optional>

#include <fmt/format.h>

namespace lockstep::simulation {

using operation = replica::io_request::operation;

world::world(std::uint64_t seed, const node_settings& settings)
    : random(seed), net(events, random), models(settings.volumes), settings_(settings) {
    for (unsigned side = 0; side < 2; ++side) {
        nodes[side] = std::make_unique<node>(events, random, net, side, settings);
        nodes[side]->on_log = [this](unsigned from, std::string_view text) { print(from, text); };
        for (volume_number number = 0; number < settings.volumes; ++number) {
            for (disk* one :
                 {&nodes[side]->data_disk(number), &nodes[side]->metadata_disk(number)}) {
                one->on_complaint = [this, side](const std::string& about) {
                    fail_with(fmt::format("node {}: {}", side == 0 ? 'A' : 'B', about));
                };
            }
        }
        nodes[side]->on_abandoned = [this, side](client_request& request) {
            if (request.tag != 0) {
                abandon(side, request.io.volume, request.tag);
            }
        };
    }
}

// What a Primary had sent when it crashed, or gave it up, may land on the other one until that has
// noticed. Who is Primary there and writes the same blocks before that does so at his own risk.
void world::abandon(unsigned side, volume_number volume, model::write_id write) {
    constexpr instant look_again_after = 10 * millisecond;
    const node& other = *nodes[1 - side];
    if (settings_.net.allow_two_primaries && other.alive() &&
        other.state(volume).connection >= state::connection::connected) {
        events.after(look_again_after,
                     [this, side, volume, write] { abandon(side, volume, write); });
        return;
    }
    models[volume].abandon(write);
}

void world::print(unsigned side, std::string_view text) const {
    if (verbose) {
        fmt::print("{:12.6f} {} {}\n", static_cast<double>(events.now()) / 1e9,
                   side == 0 ? 'A' : 'B', text);
    }
}

world::~world() {
    for (auto& each : nodes) {
        if (each->alive()) {
            each->crash(false);
        }
    }
}

void world::fail_with(const std::string& what) {
    if (failure_.empty()) {
        failure_ = fmt::format("at {:.6f} s: {}", static_cast<double>(events.now()) / 1e9, what);
        if (verbose) {
            fmt::print("FAILED {}\n", failure_);
        }
    }
}

void world::after_event() {
    for (auto& each : nodes) {
        while (each->alive() && each->deadline() <= events.now()) {
            each->expire();
        }
        if (const char* const broken = each->broken_invariant()) {
            fail_with(fmt::format("{} breaks an invariant: {}", each->name(), broken));
        }
    }
    if (on_event) {
        on_event();
    }
}

bool world::run_next(instant end) {
    const instant deadline = std::min(nodes[0]->deadline(), nodes[1]->deadline());
    if (std::min(events.next_time(), deadline) > end) {
        events.advance_to(end);
        return false;
    }
    if (events.next_time() <= deadline) {
        events.run_one();
    } else {
        events.advance_to(deadline);
    }
    after_event();
    return true;
}

bool world::run_until(const std::function<bool()>& condition, instant limit) {
    const instant end = events.now() + limit;
    while (failure_.empty()) {
        if (condition()) {
            return true;
        }
        if (!run_next(end)) {
            return condition();
        }
    }
    return false;
}

void world::run_for(instant time) {
    const instant end = events.now() + time;
    while (failure_.empty() && run_next(end)) {
    }
}

// --- clients ---

void world::submit(unsigned side, std::unique_ptr<client_request> request) {
    if (on_failed) {
        request->done = [this, side, submitted = events.now(),
                         done = std::move(request->done)](client_request& ended, int error) {
            done(ended, error);
            if (error == EIO) {
                on_failed(side, ended.io, submitted);
            }
        };
    }
    nodes[side]->submit(std::move(request));
}

void world::data_command(unsigned side, volume_number volume, operation op, std::uint64_t first,
                         std::uint64_t sectors, bool fua) {
    node& on = *nodes[side];
    model& known = models[volume];
    auto request = std::make_unique<client_request>();
    request->io.op = op;
    request->io.volume = volume;
    request->io.offset = first * 512;
    request->io.size = static_cast<std::uint32_t>(sectors * 512);
    request->io.fua = fua;
    if (op == operation::write) {
        request->io.buffer = on.client_buffer(request->io.size);
        if (!request->io.buffer) {
            return;
        }
    }
    request->tag = known.issue(side, first, sectors, op != operation::write);
    if (op == operation::write) {
        for (std::uint64_t at = 0; at < sectors; ++at) {
            model::fill(request->tag, first + at, request->io.buffer.data() + at * 512);
        }
    }
    if (verbose) {
        print(side, fmt::format("[{}] {} {}: {}+{}{}", volume,
                                op == operation::write     ? "WRITE"
                                : op == operation::discard ? "DISCARD"
                                                           : "ZEROES",
                                request->tag, first, sectors, fua ? " FUA" : ""));
    }
    request->done = [this, side, volume](client_request& ended, int error) {
        ++requests_done;
        if (verbose) {
            print(side, fmt::format("[{}] ended {}: {}", volume, ended.tag, error));
        }
        if (error == 0 && ended.io.op == operation::discard) {
            models[volume].abandon(ended.tag); // it may have left everything as it was
        } else if (error == 0) {
            models[volume].acknowledge(ended.tag, ended.io.fua);
            if (on_acknowledged) {
                on_acknowledged(side, ended);
            }
        } else {
            ++writes_failed;
            abandon(side, volume, ended.tag);
        }
    };
    submit(side, std::move(request));
}

void world::write(unsigned side, volume_number volume, std::uint64_t first, std::uint64_t sectors,
                  bool fua) {
    data_command(side, volume, operation::write, first, sectors, fua);
}

void world::discard(unsigned side, volume_number volume, std::uint64_t first,
                    std::uint64_t sectors) {
    data_command(side, volume, operation::discard, first, sectors, false);
}

void world::write_zeroes(unsigned side, volume_number volume, std::uint64_t first,
                         std::uint64_t sectors) {
    data_command(side, volume, operation::write_zeroes, first, sectors, false);
}

void world::read(unsigned side, volume_number volume, std::uint64_t first, std::uint64_t sectors) {
    node& on = *nodes[side];
    auto request = std::make_unique<client_request>();
    request->io.op = operation::read;
    request->io.volume = volume;
    request->io.offset = first * 512;
    request->io.size = static_cast<std::uint32_t>(sectors * 512);
    request->io.buffer = on.client_buffer(request->io.size);
    if (!request->io.buffer) {
        return;
    }
    const model::moment issued = models[volume].now();
    request->done = [this, side, issued](client_request& ended, int error) {
        read_done(side, ended, issued, error);
    };
    submit(side, std::move(request));
}

void world::read_done(unsigned side, client_request& request, model::moment issued, int error) {
    ++requests_done;
    if (error != 0) {
        ++reads_failed;
        return;
    }
    const volume_number volume = request.io.volume;
    const std::string wrong = models[volume].check(
        request.io.offset / sector_bytes, {request.io.buffer.data(), request.io.size}, issued);
    if (!wrong.empty()) {
        fail_with(fmt::format("a read of volume {} on node {}: {}", volume, side == 0 ? 'A' : 'B',
                              wrong));
    }
}

void world::flush(unsigned side, volume_number volume) {
    auto request = std::make_unique<client_request>();
    request->io.op = operation::flush;
    request->io.volume = volume;
    const model::moment issued = models[volume].now();
    if (verbose) {
        print(side, fmt::format("[{}] FLUSH of {}", volume, issued));
    }
    // Beside another Primary, one that it takes to be there still, or one that has replaced it, it
    // speaks of its own writes.
    const node& other = *nodes[1 - side];
    const bool alone = (!other.alive() || other.state(volume).role != state::role::primary) &&
                       nodes[side]->state(volume).peer_role != state::role::primary &&
                       !is_replaced[side];
    request->done = [this, side, volume, issued, alone](client_request&, int error) {
        ++requests_done;
        if (verbose) {
            print(side, fmt::format("[{}] ended flush of {}: {}", volume, issued, error));
        }
        if (error == 0) {
            models[volume].flushed(issued, alone ? std::nullopt : std::optional<unsigned>(side));
        } else {
            ++flushes_failed;
        }
    };
    submit(side, std::move(request));
}

bool world::quiet() const {
    return nodes[0]->requests_open() == 0 && nodes[1]->requests_open() == 0;
}

// --- commands ---

replica::outcome world::run(const std::function<void(replica::on_outcome)>& command) {
    auto result = std::make_shared<std::optional<replica::outcome>>();
    command([result](replica::outcome ended) { *result = std::move(ended); });
    if (!run_until([result] { return result->has_value(); })) {
        replica::outcome none;
        none.ok = false;
        none.text = "the command did not end";
        if (failure_.empty()) {
            fail_with(none.text);
        }
        return none;
    }
    return **result;
}

bool world::attach(unsigned side) {
    bool good = true;
    for (volume_number number = 0; number < settings_.volumes; ++number) {
        const auto ended =
            run([&](replica::on_outcome done) { nodes[side]->attach(number, std::move(done)); });
        good = good && ended.ok;
    }
    return good;
}

bool world::primary(unsigned side, bool force) {
    return run([&](replica::on_outcome done) {
               nodes[side]->machine().primary(force, std::move(done));
           })
        .ok;
}

bool world::secondary(unsigned side) {
    return run([&](replica::on_outcome done) { nodes[side]->machine().secondary(std::move(done)); })
        .ok;
}

void world::disconnect(unsigned side) {
    run([&](replica::on_outcome done) { nodes[side]->peer().disconnect(false, std::move(done)); });
}

void world::connect_both() {
    for (auto& each : nodes) {
        if (each->alive() &&
            each->status().peers[only_peer].connection == state::connection::standalone) {
            each->connect();
        }
    }
}

bool world::is_in_sync() const {
    for (const auto& each : nodes) {
        if (!each->alive()) {
            return false;
        }
        for (volume_number number = 0; number < settings_.volumes; ++number) {
            const auto now = each->state(number);
            if (now.connection != state::connection::connected ||
                now.disk != state::disk::up_to_date || now.peer_disk != state::disk::up_to_date) {
                return false;
            }
        }
    }
    return true;
}

bool world::wait_in_sync(instant limit) {
    return run_until([this] { return is_in_sync(); }, limit);
}

// --- checks ---

std::string world::missing_on(unsigned side, volume_number volume) {
    model& known = models[volume];
    const model::moment now = known.now();
    for (const std::uint64_t at : known.touched()) {
        sector content;
        nodes[side]->data_disk(volume).read_now(at * sector_bytes, content);
        if (std::string wrong = known.check(at, content, now); !wrong.empty()) {
            return wrong;
        }
    }
    return {};
}

void world::check_converged() {
    // Acknowledgements of the last writes may still be on their way.
    run_for(second);
    for (auto& each : nodes) {
        for (volume_number number = 0; number < settings_.volumes; ++number) {
            each->data_disk(number).write_back();
            each->metadata_disk(number).write_back();
        }
    }
    for (volume_number number = 0; number < settings_.volumes && failure_.empty(); ++number) {
        for (const auto& each : nodes) {
            const auto status = each->status().volumes[number];
            // The in-kernel DRBD leaves the marks of two disks of one generation: of a growth, or
            // of a command that was broken off. The blocks that were written have to be equal.
            if (status.at[only_peer].out_of_sync_kib != 0 && net.dialect.marked) {
                fail_with(fmt::format("node {}: {} KiB out of sync though all is UpToDate",
                                      each->side() == 0 ? 'A' : 'B',
                                      status.at[only_peer].out_of_sync_kib));
                return;
            }
        }
        const auto generation = [&](unsigned side) {
            const auto stored = read_superblock(nodes[side]->metadata_at(number)).uuids.current;
            return stored & ~std::uint64_t{1}; // which says who is Primary
        };
        if (generation(0) != generation(1)) {
            fail_with(fmt::format("volume {}: in sync, and of the generations {:016X} and {:016X}",
                                  number, generation(0), generation(1)));
            return;
        }
        if (auto wrong = settle_sectors(number); !wrong.empty()) {
            fail_with(wrong);
        }
    }
}

// Both replicas are read a block at a time: most sectors that were written have neighbours.
std::string world::settle_sectors(volume_number volume) {
    constexpr std::uint64_t block_sectors = 8;
    model& known = models[volume];
    const std::vector<std::uint64_t> touched = known.touched();
    std::array<std::array<std::byte, block_sectors * sector_bytes>, 2> blocks;
    for (std::size_t next = 0; next < touched.size();) {
        const std::uint64_t first = touched[next];
        std::size_t count = 1;
        while (count < block_sectors && next + count < touched.size() &&
               touched[next + count] == first + count) {
            ++count;
        }
        next += count;
        for (unsigned side = 0; side < 2; ++side) {
            nodes[side]->data_disk(volume).read_now(first * sector_bytes,
                                                    {blocks[side].data(), count * sector_bytes});
        }
        for (std::uint64_t at = first; at < first + count; ++at) {
            const std::byte* one = blocks[0].data() + (at - first) * sector_bytes;
            const std::byte* other = blocks[1].data() + (at - first) * sector_bytes;
            if (std::memcmp(one, other, sector_bytes) != 0) {
                return fmt::format("volume {} sector {}: the replicas differ (writes {} and {})",
                                   volume, at, model::identify(at, one).value_or(0),
                                   model::identify(at, other).value_or(0));
            }
        }
        if (auto wrong = known.settle(first, {blocks[0].data(), count * sector_bytes});
            !wrong.empty()) {
            return fmt::format("volume {}: {}", volume, wrong);
        }
    }
    known.settled_all();
    return {};
}

std::string world::describe(unsigned side) const {
    const node& on = *nodes[side];
    if (!on.alive()) {
        return "down";
    }
    const auto status = on.status();
    std::string text = fmt::format("{} {}{}", state::name(status.peers[only_peer].connection),
                                   state::name(status.role), status.suspended ? " suspended" : "");
    for (const auto& each : status.volumes) {
        text += fmt::format(
            " [{}: {} {}/{} oos {} KiB lo {} pe {} ua {} ap {} ep {}{}{}]", each.volume,
            state::name(each.at[only_peer].state.connection), state::name(each.state.disk),
            state::name(each.at[only_peer].state.peer_disk), each.at[only_peer].out_of_sync_kib,
            each.lower_pending, each.at[only_peer].pending, each.at[only_peer].unacked,
            each.upper_pending, each.epochs,
            each.waiting_for.empty() ? "" : " waits: ", each.waiting_for);
    }
    return text;
}

} // namespace lockstep::simulation
