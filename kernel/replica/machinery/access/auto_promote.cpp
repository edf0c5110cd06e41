#include "kernel/replica/machinery/access/auto_promote.hpp"

#include <algorithm>
#include <cerrno>
#include <fmt/format.h>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica {

auto_promote::auto_promote(machinery& all)
    : all_(all), openers_(all), exchange_(all), alarm_(all.clock, [] {}), is_active_(is_enabled()) {
}

bool auto_promote::is_enabled() const {
    return all_.resource_options.auto_promote;
}

bool auto_promote::allows_writer() const {
    return std::ranges::any_of(all_.peers, [](const peer* each) {
        return each->has_net && each->net.allow_two_primaries;
    });
}

bool auto_promote::serves_as_primary() const {
    return all_.acts_as_primary() && !is_demoting_ && !all_.demoting();
}

bool auto_promote::is_automatic_primary() const {
    return is_automatic_ && all_.acts_as_primary();
}

bool auto_promote::in_use(const volume& target) const {
    return (!is_enabled() || target.use.is_in_use()) && all_.world.in_use(target.number);
}

void auto_promote::assume_open() {
    for (auto& [number, each] : all_.volumes) {
        if (is_enabled() && all_.acts_as_primary() && each->size_sectors != 0) {
            openers_.note_open(*each);
        }
    }
}

void auto_promote::options_changed(bool was_enabled) {
    is_active_ |= is_enabled();
    is_automatic_ &= is_enabled();
    if (!was_enabled) {
        assume_open();
    }
}

void auto_promote::continue_as_primary(bool is_automatic) {
    is_automatic_ = is_automatic && is_enabled();
    assume_open();
}

// --- requests ---

void auto_promote::submit(io_request& request) {
    volume* const target = all_.find(request.volume);
    if (target == nullptr) {
        all_.end_io(request, ENODEV);
        return;
    }
    device_use& use = target->use;
    request.sink = this;
    ++use.pending;
    use.traffic += request.op == io_request::operation::read ? request.size : 1;
    if (use.is_stale) {
        all_.end_io(request, EIO);
    } else if (open_tracker::may_be_probe(*target, request)) {
        all_.writes.read_directly(*target, request); // a frozen probe would keep the device open
    } else if (serves_as_primary()) {
        openers_.note_open(*target);
        all_.writes.submit(request);
    } else if (request.op == io_request::operation::flush) {
        all_.end_io(request, 0);
    } else {
        hold(request);
    }
}

void auto_promote::io_done(io_request& request, int error) {
    volume& target = *all_.find(request.volume);
    request.is_direct = false;
    const bool is_read = request.op == io_request::operation::read;
    if (error == EAGAIN && is_read &&
        !(open_tracker::may_be_probe(target, request) &&
          !all_.plane->reads.view(target).is_readable)) {
        request.sink = this;
        reads_not_before_ = all_.now() + milliseconds(10);
        hold(request);
        return;
    }
    --target.use.pending;
    all_.end_io(request, error == EAGAIN || (is_read && target.use.is_stale) ? EIO : error);
}

void auto_promote::device_removed(volume& target) {
    for (io_queue* queue : {&writes_, &reads_}) {
        queue->take_if([&](io_request& each) {
            const bool is_meant = each.volume == target.number;
            if (is_meant) {
                all_.end_io(each, EIO);
            }
            return is_meant;
        });
    }
    openers_.note_closed(target);
}

void auto_promote::hold(io_request& request) {
    const instant end = all_.now() + deciseconds(all_.resource_options.auto_promote_timeout_ds);
    alarm_.arm_earlier(all_.now());
    if (request.op != io_request::operation::read) {
        writes_fail_at_ = writes_.empty() ? end : writes_fail_at_;
        writes_.push(request);
        return;
    }
    if (reads_.empty()) {
        // A scanner sends many reads in a row, and must not wait for each.
        const bool has_just_failed =
            reads_failed_at_ != 0 && all_.now() < reads_failed_at_ + milliseconds(100);
        reads_fail_at_ = has_just_failed ? all_.now() : end;
    }
    // The answer to a scanner's earlier read may be from before the peer's umount.
    if (!openers_.any_in_use() && (reads_.empty() || all_.now() < reads_fail_at_)) {
        exchange_.ask();
    }
    reads_.push(request);
}

// False: the request stays held.
bool auto_promote::release(io_request& request) {
    volume& target = *all_.find(request.volume);
    if (target.use.is_stale) {
        all_.end_io(request, EIO);
        return true;
    }
    if (serves_as_primary() || !is_enabled()) {
        openers_.note_open(target);
        all_.writes.submit(request);
        return true;
    }
    return request.op == io_request::operation::read && !all_.acts_as_primary() &&
           release_read(target, request);
}

bool auto_promote::release_read(volume& target, io_request& request) {
    if (all_.now() < reads_not_before_) {
        alarm_.arm_earlier(reads_not_before_);
        return false;
    }
    const bool is_first = !target.use.may_be_open;
    if (is_first && !exchange_.has_answers()) {
        return false;
    }
    const secondary_view view = all_.plane->reads.view(target);
    if (view.has_writer && allows_writer() &&
        all_.plane->reads.read_beside_primary(target, request)) {
        openers_.note_open(target);
        return true;
    }
    if (view.is_readable && !view.has_writer && !(is_first && exchange_.has_promoting_peer())) {
        openers_.note_open(target);
        openers_.watch_cache(target, allows_writer());
        all_.writes.read_directly(target, request);
        return true;
    }
    const bool is_refused = is_first && !allows_writer() && exchange_.has_lasting_primary();
    if (!is_refused && all_.now() < reads_fail_at_) {
        alarm_.arm_earlier(reads_fail_at_);
        return false;
    }
    if (!is_refused) {
        reads_failed_at_ = all_.now();
    }
    if (is_refused || view.has_writer) {
        fail_read(target, request, "another node is Primary");
    } else if (!view.is_readable) {
        fail_read(target, request, "it has no quorum, or no access to UpToDate data");
    } else {
        fail_read(target, request, "another node is being promoted");
    }
    return true;
}

// Scanners read each device again and again, and must not fill the log.
void auto_promote::fail_read(volume& target, io_request& request, std::string_view why) {
    if (all_.now() >= log_reads_from_) {
        log_reads_from_ = all_.now() + seconds(600);
        all_.log(log_level::info, target, fmt::format("A read on this Secondary failed: {}", why));
    }
    all_.end_io(request, EIO);
}

// --- roles ---

void auto_promote::promote(bool force, on_outcome done) {
    if (std::exchange(is_automatic_, false)) {
        all_.world.changed();
    }
    is_active_ |= exchange_.has_peer_with_auto_promote();
    if (!is_active_) {
        all_.plane->commands.promote(all_, force, std::move(done));
        return;
    }
    if (!all_.acts_as_primary()) {
        openers_.check();
    }
    queue_promotion(force, std::move(done));
}

void auto_promote::queue_promotion(bool force, on_outcome done) {
    ++promotions_;
    exchange_.ask();
    queued_.push_back({force, [this, done = std::move(done)](const outcome& end) {
                           all_.defer([this, done, end] {
                               --promotions_;
                               done(end);
                           });
                       }});
}

void auto_promote::start_promotions() {
    if (queued_.empty() || is_demoting_ || openers_.is_checking() || !exchange_.has_answers() ||
        exchange_.may_have_lost_reader()) {
        return;
    }
    all_.defer([] {}); // as for a demotion
    for (promotion& each : std::exchange(queued_, {})) {
        if (is_automatic_ && writes_.empty()) {
            each.done({}); // its writes have failed meanwhile
            continue;
        }
        const peer* const reader = exchange_.reading_peer();
        if (reader == nullptr || each.force || all_.acts_as_primary()) {
            all_.plane->commands.promote(all_, each.force, std::move(each.done));
            continue;
        }
        outcome refusal = outcome_of(verdict::refused_by_peer);
        refusal.remedy =
            fmt::format("The device is open for reading on {}. Close it there, or use --force.",
                        reader->node_ids ? reader->label() : "the peer");
        each.done(refusal);
    }
}

void auto_promote::promote_for_writes() {
    if (writes_.empty() || all_.acts_as_primary() || promotions_ > 0 || is_demoting_) {
        return;
    }
    if (all_.now() < retry_at_) {
        alarm_.arm_earlier(retry_at_);
        return;
    }
    is_automatic_ = true;
    queue_promotion(false, [this](const outcome& end) {
        if (!end.ok && all_.now() >= writes_fail_at_) {
            fail_writes(end);
        } else if (!end.ok) {
            retry_at_ = all_.now() + milliseconds(100 + all_.world.random_number() % 200);
        }
    });
}

// The page cache keeps the data of a failed write.
void auto_promote::fail_writes(const outcome& refusal) {
    for (const io_request* each = writes_.front(); each != nullptr; each = each->next) {
        openers_.make_stale(*all_.find(each->volume), fmt::format("auto-promote failed: {}. {}",
                                                                  refusal.text, refusal.remedy));
    }
}

void auto_promote::demote(bool force, on_outcome done) {
    for (auto& [number, each] : all_.volumes) {
        if (force && is_enabled() && all_.acts_as_primary() && each->use.may_be_open) {
            each->use.is_revoked = true;
            openers_.make_stale(*each, "the node is demoted by force");
        }
    }
    all_.plane->commands.demote(all_, force, std::move(done));
}

void auto_promote::demote_if_closed() {
    if (!is_automatic_primary() || !serves_as_primary() || promotions_ > 0 ||
        openers_.any_in_use()) {
        return;
    }
    if (all_.now() < retry_at_) {
        alarm_.arm_earlier(retry_at_);
        return;
    }
    is_demoting_ = true;
    all_.defer([] {}); // the control plane continues in another round of settle()
    all_.plane->commands.demote(all_, false, [this](const outcome& end) {
        retry_at_ = end.ok ? 0 : all_.now() + seconds(1);
        all_.defer([this] { is_demoting_ = false; });
    });
}

void auto_promote::check_openers(std::function<void()> done, bool asks_peers) {
    if (!is_automatic_) {
        assume_open(); // a user may not have sent a request yet
    }
    is_active_ = true;
    openers_.check();
    if (asks_peers) {
        exchange_.ask();
        checks_peers_ = true;
    }
    checks_.push_back(std::move(done));
    checks_end_at_ = all_.now() + seconds(5);
}

void auto_promote::watch_each_cache() {
    for (auto& [number, each] : all_.volumes) {
        if (is_enabled() && each->use.is_in_use() && !all_.acts_as_primary()) {
            openers_.watch_cache(*each, allows_writer());
        }
    }
}

bool auto_promote::is_only_reading() {
    if (allows_writer()) {
        return false;
    }
    if (is_automatic_primary() || is_demoting_) {
        return openers_.has_only_readers();
    }
    // Of two nodes that mount at once, neither objects: the control plane promotes only one.
    return !all_.acts_as_primary() && writes_.empty() && openers_.any_in_use();
}

void auto_promote::advance() {
    const bool polls = is_enabled() && (is_automatic_ || !all_.acts_as_primary());
    watch_each_cache();
    if (exchange_.take_queries() && polls) {
        openers_.check();
        if (is_automatic_primary() && !allows_writer()) {
            openers_.search_writers();
        }
    }
    for (io_queue* queue : {&writes_, &reads_}) {
        queue->take_if([this](io_request& each) { return release(each); });
    }
    openers_.start_probes(polls);
    demote_if_closed();
    promote_for_writes();
    start_promotions();

    const bool has_checked = !openers_.is_checking() && !is_demoting_;
    exchange_.send(has_checked, is_only_reading(), promotions_ > 0);
    if (checks_.empty()) {
        return;
    }
    if ((!has_checked || (checks_peers_ && !exchange_.has_answers())) &&
        all_.now() < checks_end_at_) {
        alarm_.arm_earlier(checks_end_at_); // a demotion can hang with the disk
        return;
    }
    checks_peers_ = false;
    for (auto& done : std::exchange(checks_, {})) {
        all_.defer(std::move(done));
    }
}

} // namespace lockstep::replica
