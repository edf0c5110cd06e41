#include "model.hpp"

#include <algorithm>
#include <cstring>

#include <fmt/format.h>

namespace lockstep::simulation {
namespace {

constexpr std::size_t words = sector_bytes / 8;

// The write in the first word; it, the place and the word in each of the others.
std::uint64_t seal_of(std::uint64_t id, std::uint64_t at) {
    return (id * 0x9e3779b97f4a7c15U) ^ (at * 0xbf58476d1ce4e5b9U);
}

} // namespace

void model::fill(write_id id, std::uint64_t at, std::byte* into) {
    const std::uint64_t seal = seal_of(id, at);
    for (std::size_t index = 0; index < words; ++index) {
        const std::uint64_t word = seal ^ index;
        std::memcpy(into + index * sizeof word, &word, sizeof word);
    }
    std::memcpy(into, &id, sizeof id);
}

std::optional<model::write_id> model::identify(std::uint64_t at, const std::byte* content) {
    write_id id = 0;
    std::memcpy(&id, content, sizeof id);
    // What was never written is zeroes all through.
    const std::uint64_t seal = id == 0 ? 0 : seal_of(id, at);
    const std::uint64_t counted = id == 0 ? 0 : ~std::uint64_t{0};
    std::uint64_t differs = 0;
    for (std::size_t index = 1; index < words; ++index) {
        std::uint64_t word = 0;
        std::memcpy(&word, content + index * sizeof word, sizeof word);
        differs |= word ^ seal ^ (index & counted);
    }
    return differs == 0 ? std::optional(id) : std::nullopt;
}

model::write_id model::issue(unsigned side, std::uint64_t first, std::uint64_t count, bool zeroes) {
    const write_id id = writes_.size();
    writes_.push_back({id, zeroes, now(), still_open, false, false, side});
    chunk* into = nullptr;
    for (std::uint64_t at = first; at < first + count; ++at) {
        if (into == nullptr || at % chunk_sectors == 0) {
            into = &chunks_[at / chunk_sectors];
        }
        sector_history& history = (*into)[at % chunk_sectors];
        if (history.empty()) {
            history.reserve(4);
            history.push_back(0);
        }
        history.push_back(id);
    }
    unsettled_.push_back(id);
    return id;
}

void model::acknowledge(write_id id, bool durable) {
    if (id < (durable ? durable_doubtful_before_ : doubtful_before_)) {
        abandon(id);
        return;
    }
    writes_[id].acknowledged = true;
    writes_[id].durable = durable && id >= cached_before_;
    writes_[id].ended = now();
}

void model::abandon(write_id id) {
    writes_[id].ended = now();
}

void model::flushed(moment issued, std::optional<unsigned> side) {
    if (issued < flushes_void_before_) {
        return;
    }
    for (const write_id id : unsettled_) {
        write& each = writes_[id];
        const bool covered = !side || each.side == *side;
        each.durable |= covered && each.acknowledged && each.ended <= issued;
    }
}

// One that is still under way may take its effect at any later time.
void model::forget(write_id id, moment when) {
    write& each = writes_[id];
    if (id != 0 && each.ended != still_open) {
        each.acknowledged = false;
        each.durable = false;
        each.ended = when;
    }
}

void model::forget_unflushed() {
    for (const write_id id : unsettled_) {
        if (!writes_[id].durable) {
            forget(id, now());
        }
    }
}

void model::forget_unsettled() {
    for (const write_id id : unsettled_) {
        forget(id, now());
    }
}

void model::doubt_open(bool durable_counts) {
    doubtful_before_ = writes_.size();
    if (!durable_counts) {
        durable_doubtful_before_ = writes_.size();
    }
}

void model::forget_durable() {
    for (const write_id id : unsettled_) {
        writes_[id].durable = false;
    }
    cached_before_ = writes_.size();
    flushes_void_before_ = now();
}

void model::forget_all() {
    const moment when = now();
    for (const auto& [index, content] : chunks_) {
        for (const sector_history& history : content) {
            std::ranges::for_each(history, [&](write_id id) { forget(id, when); });
        }
    }
}

void model::note_empty_disk() {
    for (auto& [index, content] : chunks_) {
        for (sector_history& history : content) {
            if (!history.empty() && history.front() != 0) {
                history.insert(history.begin(), 0);
            }
        }
    }
}

std::vector<std::uint64_t> model::touched() const {
    std::vector<std::uint64_t> all;
    for (const auto& [index, content] : chunks_) {
        for (std::uint64_t at = 0; at < chunk_sectors; ++at) {
            if (!content[at].empty()) {
                all.push_back(index * chunk_sectors + at);
            }
        }
    }
    return all;
}

const model::chunk& model::chunk_of(std::uint64_t at_sector) const {
    static const chunk never_written;
    const auto found = chunks_.find(at_sector / chunk_sectors);
    return found == chunks_.end() ? never_written : found->second;
}

bool model::excluded(const sector_history& history, write_id id, moment read_issued) const {
    const write& it = at(id);
    return std::ranges::any_of(history, [&](write_id other_id) {
        const write& other = at(other_id);
        return other_id != id && other.acknowledged && other.ended <= read_issued &&
               other.issued >= it.ended;
    });
}

std::string model::check(std::uint64_t first, const_byte_span content, moment read_issued) const {
    const chunk* within = nullptr;
    // A neighbour of the same write and with the same history has the same verdict.
    const sector_history* passed = nullptr;
    std::optional<write_id> passed_id;
    for (std::uint64_t at = first; !content.empty();
         ++at, content = content.subspan(sector_bytes)) {
        if (within == nullptr || at % chunk_sectors == 0) {
            within = &chunk_of(at);
        }
        const sector_history& history = (*within)[at % chunk_sectors];
        const auto id = identify(at, content.data());
        if (passed != nullptr && id == passed_id && history == *passed) {
            continue;
        }
        if (auto wrong = judge(at, history, id, read_issued); !wrong.empty()) {
            return wrong;
        }
        passed = &history;
        passed_id = id;
    }
    return {};
}

std::string model::judge(std::uint64_t at_sector, const sector_history& history,
                         std::optional<write_id> id, moment read_issued) const {
    if (!id && at_sector < zeroes_end_) {
        return fmt::format("sector {} holds what nobody wrote there", at_sector);
    }
    if (history.empty()) {
        return id.value_or(0) == 0
                   ? std::string{}
                   : fmt::format("sector {} was never written, but holds write {}", at_sector, *id);
    }
    // Mostly it is the last one.
    for (auto place = history.rbegin(); place != history.rend(); ++place) {
        const write_id each = *place;
        const write& it = at(each);
        const bool same = !id        ? it.content == 0
                          : *id == 0 ? it.zeroes
                                     : it.content == *id && !it.zeroes;
        if (same && !excluded(history, each, read_issued)) {
            return {};
        }
    }
    return fmt::format("sector {} holds write {}, which was overwritten; known:{}", at_sector,
                       id.value_or(0), describe(history));
}

std::string model::describe(const sector_history& history) const {
    std::string known;
    for (const write_id each : history) {
        const write& it = at(each);
        known += fmt::format(" {}{}[{}..{}{}]", it.content, it.zeroes ? "z" : "", it.issued,
                             it.ended == still_open ? 0 : it.ended,
                             it.acknowledged ? (it.durable ? " durable" : " ack") : "");
    }
    return known;
}

std::string model::settle(std::uint64_t first, const_byte_span content) {
    const moment when = now();
    if (auto wrong = check(first, content, when); !wrong.empty()) {
        return wrong;
    }
    auto within = chunks_.end();
    for (std::uint64_t at = first; !content.empty();
         ++at, content = content.subspan(sector_bytes)) {
        if (at == first || at % chunk_sectors == 0) {
            within = chunks_.find(at / chunk_sectors);
        }
        if (within == chunks_.end() || within->second[at % chunk_sectors].empty()) {
            continue;
        }
        // From here on it is this one, for certain; what nobody wrote is as it was in the
        // beginning. Neighbours with the same content share their entry.
        const write_id id = identify(at, content.data()).value_or(0);
        if (writes_.back().issued != when || writes_.back().content != id) {
            writes_.push_back({id, id == 0, when, when, true, true});
        }
        within->second[at % chunk_sectors].assign(1, writes_.size() - 1);
    }
    return {};
}

} // namespace lockstep::simulation
