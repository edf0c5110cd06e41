// The bitmaps of all peers, and how a page of them lies on disk (kernel/format/peer_bitmaps.hpp).
#include <algorithm>
#include <array>

#include "kernel/format/bitmap.hpp"
#include "kernel/format/peer_bitmaps.hpp"
#include "kernel/replica/core/disk/local_disk.hpp"

namespace lockstep::replica {

using page_copy = std::array<std::byte, bitmap::page_size>;

// The slot of `bits`, which also tracks the dirty pages of the other bitmaps.
constexpr peer_id main_bitmap{};

static page_copy full_page(std::uint64_t bits) {
    page_copy page{};
    format::set_bits(page, 0, 0, std::min(bits, bitmap::bits_per_page));
    return page;
}

result<> local_disk::keep_bitmap(peer_id id, std::uint32_t index) {
    kept_bitmap made{&bits, nullptr, index};
    if (id != main_bitmap) {
        made.owned = std::make_unique<bitmap>();
        made.bits = made.owned.get();
        if (!made.bits->resize(bits.device_sectors(), bitmap::fill::clear)) {
            return fail("there is no memory for the bitmap", {}, "free some memory", 122);
        }
        made.bits->store_with(bits);
    }
    made.bits->set_all();
    kept_.resize(std::max(kept_.size(), static_cast<std::size_t>(id) + 1));
    kept_[static_cast<std::size_t>(id)] = std::move(made);
    return {};
}

void local_disk::drop_bitmap(peer_id id) {
    if (keeps_bitmap(id)) {
        kept_[static_cast<std::size_t>(id)] = {};
        bits.mark_all_dirty();
    }
}

bool local_disk::resize_bitmaps(std::uint64_t sectors, bitmap::fill new_bits) {
    const std::uint64_t pages_before = bits.pages();
    if (!bits.resize(sectors, new_bits)) {
        return false;
    }
    if (intent_.resize(bits.pages())) {
        bits.mark_page_dirty(pages_before - 1);
    }
    return std::ranges::all_of(kept_, [&](const kept_bitmap& each) {
        return each.owned == nullptr || each.owned->resize(sectors, new_bits);
    });
}

void local_disk::mark_for_all(std::uint64_t sector, std::uint64_t sectors) {
    for (const kept_bitmap& each : kept_) {
        if (each.bits != nullptr) {
            each.bits->set(sector, sectors);
        }
    }
}

void local_disk::share_marks(peer_id of) {
    const bitmap& marks = bits_for(of);
    for (std::uint64_t first = marks.find_next_set(0); first != bitmap::none;) {
        const std::uint64_t end = std::min(marks.find_next_clear(first), marks.bits());
        mark_for_all(first * bitmap::sectors_per_bit, (end - first) * bitmap::sectors_per_bit);
        first = marks.find_next_set(end);
    }
}

std::uint64_t local_disk::bits_from(std::uint64_t page) const {
    return bits.bits() - page * bitmap::bits_per_page;
}

void local_disk::load_page(std::uint64_t page, std::byte* stored) {
    const byte_span piece(stored, stored_page_bytes());
    for (const kept_bitmap& each : kept_) {
        if (each.owned != nullptr) {
            page_copy copy;
            format::take_peer_bitmap(piece, on_disk_.bitmaps(), each.index, copy);
            each.owned->load_page(page, copy);
            format::put_peer_bitmap(full_page(bits_from(page)), on_disk_.bitmaps(), each.index,
                                    piece);
        }
    }
    bool others_lack_all =
        format::gather_peer_bitmap(piece, on_disk_.bitmaps(), kept_.front().index, bits_from(page));
    if (keeps_bitmap(main_bitmap)) {
        bits.load_page(page, piece.first(bitmap::page_size));
    } else {
        others_lack_all &=
            std::ranges::equal(piece.first(bitmap::page_size), full_page(bits_from(page)));
        bits.load_page(page, page_copy{});
    }
    if (!others_lack_all) {
        bits.mark_page_dirty(page);
    }
}

void local_disk::copy_page_for_write(std::uint64_t page, std::byte* into) {
    const byte_span piece(into, stored_page_bytes());
    bits.begin_page_write(page, piece.first(bitmap::page_size));
    const bool has_intent = intent_.page_write_begins(page);
    if (has_intent || !keeps_bitmap(main_bitmap)) {
        std::ranges::copy(full_page(bits_from(page)), into);
    }
    format::spread_peer_bitmap(piece, on_disk_.bitmaps(), kept_.front().index, bits_from(page));
    for (const kept_bitmap& each : kept_) {
        if (each.owned != nullptr && !has_intent) {
            format::put_peer_bitmap(each.owned->page_bytes(page), on_disk_.bitmaps(), each.index,
                                    piece);
        }
    }
}

std::uint64_t local_disk::stored_bitmap_bytes() const {
    return format::bitmap_bytes_on_disk(bits.device_sectors(), on_disk_.bitmaps(),
                                        layout.blocks_per_bit);
}

std::pair<std::uint64_t, std::uint64_t> local_disk::pages_stored_with(std::uint64_t page) const {
    const std::uint64_t first = page - page % layout.blocks_per_bit;
    return {first, std::min(first + layout.blocks_per_bit, bits.pages())};
}

void local_disk::load_stored_page(std::uint64_t index, std::byte* stored) {
    if (layout.blocks_per_bit == 1) {
        load_page(index, stored);
        return;
    }
    const std::size_t share = stored_page_bytes() / layout.blocks_per_bit;
    std::vector<std::byte> fine(stored_page_bytes());
    const auto [first, end] = pages_stored_with(index * layout.blocks_per_bit);
    for (std::uint64_t page = first; page < end; ++page) {
        format::refine_bitmaps({stored + (page - first) * share, share}, on_disk_.bitmaps(), fine);
        load_page(page, fine.data());
    }
}

void local_disk::begin_page_write(std::uint64_t page, std::byte* into) {
    if (layout.blocks_per_bit == 1) {
        copy_page_for_write(page, into);
        return;
    }
    const std::size_t share = stored_page_bytes() / layout.blocks_per_bit;
    std::vector<std::byte> fine(stored_page_bytes());
    std::fill_n(into, stored_page_bytes(), std::byte{0});
    const auto [first, end] = pages_stored_with(page);
    for (std::uint64_t each = first; each < end; ++each) {
        copy_page_for_write(each, fine.data());
        format::coarsen_bitmaps(fine, on_disk_.bitmaps(), {into + (each - first) * share, share});
    }
}

void local_disk::end_page_write(std::uint64_t page, bool stored) {
    for (auto [each, end] = pages_stored_with(page); each < end; ++each) {
        bits.end_page_write(each, stored);
        intent_.page_write_ended(each, stored);
    }
}

} // namespace lockstep::replica
