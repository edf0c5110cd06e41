#include "world.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::simulation {

static std::string_view name_of(world::operation op) {
    switch (op) {
    case world::operation::read:
        return "READ";
    case world::operation::write:
        return "WRITE";
    case world::operation::discard:
        return "DISCARD";
    case world::operation::write_zeroes:
        return "ZEROES";
    default:
        return "FLUSH";
    }
}

world::world(std::uint64_t seed, unsigned node_count, volume_number volumes, timer_order order)
    : random(seed), models(volumes), timers(order) {
    for (unsigned id = 0; id < node_count; ++id) {
        for (unsigned other = 0; other < id; ++other) {
            networks_[{other, id}] = std::make_unique<network>(events, random);
        }
    }
}

world::~world() {
    for (auto& each : nodes) {
        each->on_abandoned = nullptr; // it would call the derived class
        each->on_service_changed = nullptr;
        if (each->alive()) {
            each->crash(false);
        }
    }
}

// --- nodes ---

void world::cut_off(unsigned id, bool is_cut) {
    for (unsigned other = 0; other < size(); ++other) {
        if (other != id) {
            between(id, other).faults.cut = is_cut;
        }
    }
}

node& world::add_node(std::unique_ptr<node> made) {
    const unsigned id = size();
    node& added = *nodes.emplace_back(std::move(made));
    added.on_log = [this](unsigned from, std::string_view text) { say(from, text); };
    if (added.settings().net.write_back) {
        added.on_service_changed = [this, id] { write_back_.look(id); };
    }
    added.on_abandoned = [this, id](const client_request& lost) {
        if (lost.tag != 0) {
            write_lost(id, lost.io.volume, lost.tag);
        }
    };
    for (volume_number volume = 0; volume < volumes(); ++volume) {
        for (disk* each : {&added.data_disk(volume), &added.metadata_disk(volume)}) {
            each->on_complaint = [this, id](const std::string& about) {
                fail_with(fmt::format("node {}: {}", id, about));
            };
        }
    }
    return added;
}

bool world::sees_in_sync(unsigned id, unsigned other, volume_number volume) const {
    const state::volume_state now = peer(id, other).state_of(volume);
    return now.connection == state::connection::connected &&
           (!has_disk(id) || now.disk == state::disk::up_to_date) &&
           (!has_disk(other) || now.peer_disk == state::disk::up_to_date);
}

bool world::wait_in_sync(instant limit) {
    return run_until([this] { return is_in_sync(); }, limit);
}

// --- time ---

void world::after_event() {
    for (const auto& each : nodes) {
        while (timers == timer_order::before_other_events && each->deadline() <= events.now()) {
            each->expire();
        }
        if (const char* const broken = each->broken_invariant()) {
            fail_with(fmt::format("node {} breaks an invariant: {}", each->side(), broken));
        }
    }
    if (on_event) {
        on_event();
    }
}

// Returns false if nothing happens until `end`; the time is then `end`.
bool world::run_next(instant end) {
    node* first = nullptr;
    instant due = replica::never;
    for (const auto& each : nodes) {
        if (const instant deadline = each->deadline(); deadline < due) {
            due = deadline;
            first = each.get();
        }
    }
    if (std::min(events.next_time(), due) > end) {
        events.advance_to(end);
        return false;
    }
    if (first == nullptr || events.next_time() <= due) {
        events.run_one();
    } else {
        events.advance_to(due);
        if (timers == timer_order::after_other_events) {
            first->expire();
        }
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

// --- commands ---

replica::outcome world::await(const std::function<void(replica::on_outcome)>& command) {
    const auto result = std::make_shared<std::optional<replica::outcome>>();
    command([result](replica::outcome end) { *result = std::move(end); });
    if (!run_until([&result] { return result->has_value(); }, 60 * second)) {
        fail_with("a command does not end" + describe());
    }
    return result->value_or(replica::refused(0, "the command did not end", {}));
}

replica::on_outcome world::tracked(unsigned id) {
    const auto life = std::pair(id, nodes[id]->incarnation());
    ++open_commands_[life];
    return [this, life](const replica::outcome& end) {
        --open_commands_[life];
        if (verbose) {
            say(life.first, "a command ends " + end.text);
        }
    };
}

bool world::has_open_commands() const {
    return std::ranges::any_of(nodes, [this](const auto& each) {
        const auto found = open_commands_.find({each->side(), each->incarnation()});
        return found != open_commands_.end() && found->second != 0;
    });
}

// --- clients ---

void world::submit(unsigned id, volume_number volume, operation op, std::uint64_t first,
                   std::uint64_t sectors, bool fua) {
    auto request = std::make_unique<client_request>();
    replica::io_request& io = request->io;
    io.op = op;
    io.volume = volume;
    io.offset = first * sector_bytes;
    io.size = static_cast<std::uint32_t>(sectors * sector_bytes);
    io.fua = fua;
    if (op == operation::read || op == operation::write) {
        io.buffer = nodes[id]->client_buffer(io.size);
        if (!io.buffer) {
            return;
        }
    }
    if (op != operation::read && op != operation::flush) {
        request->tag = models[volume].issue(id, first, sectors, op != operation::write);
        write_submitted(id, *request);
    }
    for (std::uint64_t at = 0; at < sectors && op == operation::write; ++at) {
        model::fill(request->tag, first + at, io.buffer.data() + at * sector_bytes);
    }
    if (verbose) {
        say(id, fmt::format("[{}] {} {}: {}+{}{}", volume, name_of(op), request->tag, first,
                            sectors, fua ? " FUA" : ""));
    }
    const bool covers_all = op == operation::flush && flushes_all_writers(id, volume);
    request->done = [this, id, covers_all, issued = models[volume].now(),
                     submitted = events.now()](const client_request& ended, int error) {
        ++requests_done;
        if (verbose) {
            say(id, fmt::format("[{}] {} {} ends with {}", ended.io.volume, name_of(ended.io.op),
                                ended.tag, error));
        }
        if (ended.tag != 0) {
            write_ended(id, ended, error);
        } else if (error != 0) {
            ++(ended.io.op == operation::flush ? flushes_failed : reads_failed);
        } else if (ended.io.op == operation::flush) {
            models[ended.io.volume].flushed(issued, covers_all ? std::nullopt : std::optional(id));
        } else {
            check_read(id, ended, issued);
        }
        if (error == EIO && on_failed) {
            on_failed(id, ended.io, submitted);
        }
    };
    nodes[id]->submit(std::move(request));
}

void world::write_ended(unsigned id, const client_request& write, int error) {
    model& known = models[write.io.volume];
    if (error != 0) {
        ++writes_failed;
        write_lost(id, write.io.volume, write.tag);
        return;
    }
    // A discard may leave the blocks as they were.
    const bool is_discard = write.io.op == operation::discard;
    const bool is_early = may_be_early(id, write);
    is_discard || (is_early && !write_back_.vouches_for(id))
        ? known.abandon(write.tag)
        : known.acknowledge(write.tag, is_durable(id, write));
    write_succeeded(id, write);
    if (!is_discard && !is_early && on_acknowledged) {
        on_acknowledged(id, write);
    }
}

void world::check_read(unsigned id, const client_request& read, model::moment issued) {
    const replica::io_request& io = read.io;
    const std::string wrong =
        models[io.volume].check(io.offset / sector_bytes, {io.buffer.data(), io.size}, issued);
    if (!wrong.empty()) {
        fail_with(fmt::format("a read of volume {} on node {}: {}", io.volume, id, wrong));
    }
}

bool world::quiet() const {
    return std::ranges::all_of(nodes, [](const auto& each) { return each->requests_open() == 0; });
}

// --- results ---

void world::fail_with(const std::string& what) {
    if (failure_.empty()) {
        failure_ = fmt::format("at {:.6f} s: {}", static_cast<double>(events.now()) / second, what);
        say("FAILED " + failure_);
    }
}

void world::say(std::string_view text) const {
    if (verbose) {
        fmt::print("# {:11.6f} {}\n", static_cast<double>(events.now()) / second, text);
    }
}

void world::say(unsigned id, std::string_view text) const {
    if (verbose) {
        say(fmt::format("n{} {}", id, text));
    }
}

std::string world::describe(const node& running) const {
    const replica::resource_status status = running.status();
    std::string text;
    for (const replica::volume_status& own : status.volumes) {
        text += fmt::format("\n#   n{}/{} {} {}{}", running.side(), own.volume,
                            state::name(status.role), state::name(own.state.disk),
                            status.suspended ? " suspended" : "");
        for (const replica::peer_volume_status& there : own.at) {
            text += fmt::format(" [{} {} oos:{} pe:{} ua:{}]", state::name(there.state.connection),
                                state::name(there.state.peer_disk), there.out_of_sync_kib,
                                there.pending, there.unacked);
        }
        text += fmt::format(" lo:{} ap:{} ep:{} {}", own.lower_pending, own.upper_pending,
                            own.epochs, own.waiting_for);
    }
    return text;
}

std::string world::describe() const {
    std::string text;
    for (const auto& each : nodes) {
        text += each->alive() ? describe(*each) : fmt::format("\n#   n{} is down", each->side());
    }
    return text;
}

} // namespace lockstep::simulation
