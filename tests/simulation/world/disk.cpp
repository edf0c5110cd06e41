#include "disk.hpp"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <utility>

#include <fmt/format.h>

namespace lockstep::simulation {

using operation = replica::disk_request::operation;

namespace {

bool changes(const replica::disk_request& request) {
    return request.op != operation::read && request.op != operation::flush;
}

constexpr std::array<std::byte, 4096> zeroes{};
constexpr unsigned whole_chunk = 0xff;

// Bit n of the mask: the n-th sector. Neighbours go together.
void copy_sectors(unsigned mask, const std::byte* from, std::byte* to) {
    while (mask != 0) {
        const auto first = static_cast<unsigned>(std::countr_zero(mask));
        const auto count = static_cast<unsigned>(std::countr_one(mask >> first));
        std::memcpy(to + first * sector_bytes, from + first * sector_bytes, count * sector_bytes);
        mask &= ~0U << (first + count);
    }
}

} // namespace

disk::disk(event_queue& events, random_source& random, std::uint64_t sectors)
    : events_(events), random_(random), sectors_(sectors), places_(sectors / chunk_sectors + 1),
      chunks_(static_cast<chunk**>(std::calloc(places_, sizeof(void*)))) {
    LOCKSTEP_CHECK(chunks_ != nullptr);
}

void disk::grow(std::uint64_t sectors) {
    sectors_ = sectors;
    const std::uint64_t wanted = sectors / chunk_sectors + 1;
    if (wanted <= places_) {
        return;
    }
    decltype(chunks_) larger(static_cast<chunk**>(std::calloc(wanted, sizeof(void*))));
    LOCKSTEP_CHECK(larger != nullptr);
    for (const std::uint64_t index : made_) {
        larger[index] = chunks_[index];
    }
    places_ = wanted;
    chunks_ = std::move(larger);
}

disk::~disk() {
    drop_chunks();
}

void disk::drop_chunks() {
    for (const std::uint64_t index : made_) {
        delete chunks_[index];
        chunks_[index] = nullptr;
    }
    made_.clear();
    dirty_.clear();
}

disk::chunk& disk::chunk_at(std::uint64_t index) {
    chunk*& place = chunks_[index];
    if (place == nullptr) {
        place = new chunk;
        made_.push_back(index);
    }
    return *place;
}

void disk::complain(const std::string& about) const {
    if (on_complaint) {
        on_complaint(about);
    }
}

void disk::submit(replica::disk_request& request, disk_user& by, std::uint64_t life) {
    if (request.op != operation::flush &&
        (request.offset % sector_bytes != 0 || request.size % sector_bytes != 0 ||
         request.size == 0 || request.offset + request.size > sectors_ * sector_bytes)) {
        complain(fmt::format("a request for {} bytes at {} of a disk of {} sectors", request.size,
                             request.offset, sectors_));
    }
    pending made{next_id_++, &request, &by, life, stamp_};
    if (changes(request)) {
        made.first = request.offset;
        made.end = request.offset + request.size;
        check_overlap(made);
    }
    count(request);
    under_way_.push_back(made);
    schedule(made);
}

void disk::count(const replica::disk_request& request) {
    switch (request.op) {
    case operation::read:
        ++counters.reads;
        break;
    case operation::write:
        ++counters.writes;
        counters.fua_writes += request.fua ? 1 : 0;
        break;
    case operation::flush:
        ++counters.flushes;
        break;
    case operation::discard:
        ++counters.discards;
        break;
    case operation::write_zeroes:
        ++counters.zeroes;
        counters.unmapping += request.may_unmap ? 1 : 0;
        break;
    }
}

// Two writes to the same place at a time end in an unknown order: the engine must not do that.
void disk::check_overlap(const pending& request) {
    if (std::exchange(changed_end_, std::max(changed_end_, request.end)) <= request.first) {
        return;
    }
    for (const pending& other : under_way_) {
        if (other.first < request.end && request.first < other.end && !other.ended) {
            complain(fmt::format("two writes at a time: {}+{} and {}+{}", request.first,
                                 request.end - request.first, other.first,
                                 other.end - other.first));
        }
    }
}

void disk::forget_ended() {
    std::erase_if(under_way_, [](const pending& each) { return each.ended; });
    ended_ = 0;
    changed_end_ = 0;
    for (const pending& each : under_way_) {
        changed_end_ = std::max(changed_end_, each.end);
    }
}

void disk::schedule(const pending& which) {
    if (faults.hung) {
        return;
    }
    const instant shortest = 20'000;
    const instant longest = std::max(faults.latency_max, shortest + 1);
    const bool flush = has_cache && (which.request->op == operation::flush || which.request->fua);
    events_.after(random_.between(shortest, longest) + (flush ? faults.flush_latency : 0),
                  [this, id = which.id] { finish(id); });
}

void disk::finish_all() {
    const std::vector<pending> now = under_way_;
    for (const pending& each : now) {
        finish(each.id);
    }
}

void disk::unhang() {
    faults.hung = false;
    forget_ended();
    for (const pending& each : under_way_) {
        schedule(each);
    }
}

void disk::replace() {
    LOCKSTEP_CHECK(under_way() == 0);
    drop_chunks();
    faults.dead = false;
}

disk::image disk::snapshot() const {
    image taken;
    for (const std::uint64_t index : made_) {
        read_now(index * chunk_bytes, taken[index]);
    }
    return taken;
}

void disk::restore(const image& from) {
    replace();
    for (const auto& [index, content] : from) {
        write_now(index * chunk_bytes, content);
    }
}

void disk::finish(std::uint64_t id) {
    const auto found = std::ranges::lower_bound(under_way_, id, {}, &pending::id);
    if (found == under_way_.end() || found->id != id || found->ended || faults.hung) {
        return;
    }
    const pending ended = *found;
    found->ended = true;
    if (++ended_ * 2 > under_way_.size()) {
        forget_ended();
    }
    replica::disk_request& request = *ended.request;
    const unsigned chance = request.op == operation::read    ? faults.read_error_permille
                            : request.op == operation::flush ? faults.flush_error_permille
                                                             : faults.write_error_permille;
    const bool is_spared = faults.spares_metadata && request.device == replica::backing::metadata;
    const bool fails = faults.dead || (chance > 0 && !is_spared && random_.permille(chance));
    if (request.op == operation::read) {
        if (!fails) {
            read_now(request.offset, {request.memory, request.size});
        }
    } else if (request.op == operation::flush) {
        ++flushes;
        if (!fails && !sabotage.ignore_flush && !std::exchange(faults.lies, false)) {
            harden(ended.stamp);
        }
    } else {
        apply(request, (!has_cache || (request.fua && !sabotage.ignore_fua)) && !fails, fails);
        ++writes_ended_;
    }
    ++stamp_;
    errors_ += fails ? 1 : 0;
    last_error_at_ = fails ? events_.now() : last_error_at_;
    ended.by->disk_done(ended.life, request, fails ? EIO : 0);
}

void disk::apply(const replica::disk_request& request, bool durable, bool torn) {
    const std::uint64_t end = (request.offset + request.size) / sector_bytes;
    const std::byte* from = request.memory;
    for (std::uint64_t at = request.offset / sector_bytes; at < end;) {
        const std::uint64_t stop = std::min(end, (at / chunk_sectors + 1) * chunk_sectors);
        const auto count = static_cast<unsigned>(stop - at);
        unsigned mask = (1U << count) - 1;
        for (unsigned bit = 0; torn && bit < count; ++bit) {
            if (random_.percent(50)) {
                mask &= ~(1U << bit);
            }
        }
        const bool has_data = request.op == operation::write;
        put(at, mask, has_data ? from : zeroes.data(), durable);
        from += has_data ? count * sector_bytes : 0;
        at = stop;
    }
}

std::vector<std::unique_ptr<disk::chunk_content>>& disk::spares() {
    static std::vector<std::unique_ptr<chunk_content>> all;
    return all;
}

void disk::kept_spare::operator()(chunk_content* content) const noexcept {
    spares().emplace_back(content);
}

// With whatever it had before.
disk::content_pointer disk::blank() {
    if (spares().empty()) {
        return content_pointer(new chunk_content);
    }
    content_pointer made(spares().back().release());
    spares().pop_back();
    return made;
}

disk::chunk_content& disk::durable_part(chunk& of) {
    if (of.durable == nullptr) {
        of.durable = blank();
        std::memset(of.durable->data(), 0, chunk_bytes);
    }
    return *of.durable;
}

// Sectors from `at` on, all in one chunk; bit n of the mask: the n-th of them is written.
void disk::put(std::uint64_t at, unsigned mask, const std::byte* first_sector, bool durable) {
    const std::uint64_t index = at / chunk_sectors;
    const unsigned shift = at % chunk_sectors;
    if (mask == 0) {
        return;
    }
    if (chunks_[index] == nullptr &&
        std::memcmp(first_sector, zeroes.data(), std::bit_width(mask) * sector_bytes) == 0) {
        return; // that is what it holds
    }
    chunk& into = chunk_at(index);
    chunk_content* content = nullptr;
    if (durable) {
        content = &durable_part(into);
        for (version& each : into.cached) {
            each.mask &= ~(mask << shift);
        }
    } else {
        if (into.cached.empty()) {
            dirty_.push_back(index);
        }
        into.cached.push_back({stamp_, mask << shift, blank()});
        content = into.cached.back().content.get();
    }
    copy_sectors(mask, first_sector, content->data() + shift * sector_bytes);
}

void disk::harden(std::uint64_t stamp) {
    std::erase_if(dirty_, [&](std::uint64_t index) {
        chunk& each = *chunks_[index];
        std::size_t certain = 0;
        while (certain < each.cached.size() && each.cached[certain].stamp < stamp) {
            version& done = each.cached[certain++];
            if (done.mask == whole_chunk) {
                each.durable = std::move(done.content);
            } else {
                copy_sectors(done.mask, done.content->data(), durable_part(each).data());
            }
        }
        each.cached.erase(each.cached.begin(),
                          each.cached.begin() + static_cast<std::ptrdiff_t>(certain));
        return each.cached.empty();
    });
}

void disk::orphan() {
    forget_ended();
    for (const pending& each : under_way_) {
        if (changes(*each.request)) {
            apply(*each.request, false, true);
        }
    }
    under_way_.clear();
}

void disk::crash() {
    orphan();
    const auto lost_percent = static_cast<unsigned>(random_.below(101));
    for (const std::uint64_t index : dirty_) {
        chunk& each = *chunks_[index];
        for (unsigned bit = 0; bit < chunk_sectors; ++bit) {
            const unsigned mask = 1U << bit;
            const auto wrote = [mask](const version& one) { return (one.mask & mask) != 0; };
            const auto count = std::ranges::count_if(each.cached, wrote);
            if (count == 0 || random_.percent(lost_percent)) {
                continue;
            }
            std::uint64_t chosen = random_.below(static_cast<std::uint64_t>(count));
            for (const version& one : each.cached) {
                if (wrote(one) && chosen-- == 0) {
                    copy_sectors(mask, one.content->data(), durable_part(each).data());
                    break;
                }
            }
        }
        each.cached.clear();
    }
    dirty_.clear();
}

void disk::read_now(std::uint64_t offset, byte_span into) const {
    LOCKSTEP_CHECK(offset % sector_bytes == 0 && into.size() % sector_bytes == 0);
    std::size_t filled = 0; // most of a disk was never written: that is cleared in one go
    for (std::size_t done = 0; done < into.size();) {
        const std::uint64_t at = (offset + done) / sector_bytes;
        const std::uint64_t shift = at % chunk_sectors;
        const std::size_t part =
            std::min(into.size() - done, (chunk_sectors - shift) * sector_bytes);
        if (const chunk* found = chunks_[at / chunk_sectors]) {
            std::memset(into.data() + filled, 0, done - filled);
            filled = done + part;
            // Each sector from the newest version that has it.
            std::byte* to = into.data() + done;
            unsigned missing = (1U << (part / sector_bytes)) - 1;
            for (auto each = found->cached.rbegin(); each != found->cached.rend() && missing != 0;
                 ++each) {
                const unsigned has = missing & (each->mask >> shift);
                copy_sectors(has, each->content->data() + shift * sector_bytes, to);
                missing &= ~has;
            }
            const chunk_content& below = found->durable ? *found->durable : zeroes;
            copy_sectors(missing, below.data() + shift * sector_bytes, to);
        }
        done += part;
    }
    std::ranges::fill(into.subspan(filled), std::byte{0});
}

void disk::write_now(std::uint64_t offset, const_byte_span from) {
    for (std::size_t done = 0; done < from.size();) {
        const std::uint64_t at = (offset + done) / sector_bytes;
        const std::size_t part = std::min<std::size_t>(
            from.size() - done, (chunk_sectors - at % chunk_sectors) * sector_bytes);
        put(at, (1U << (part / sector_bytes)) - 1, from.data() + done, true);
        done += part;
    }
}

} // namespace lockstep::simulation
