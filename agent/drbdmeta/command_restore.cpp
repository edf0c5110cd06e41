// restore-md and verify-dump. The whole dump is read and checked before the first byte is written,
// so a broken file never leaves half of its metadata behind.
#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"
#include "agent/drbdmeta/dump_parser.hpp"
#include "agent/drbdmeta/existing_data.hpp"
#include "kernel/format/bitmap.hpp"
#include "kernel/format/peer_bitmaps.hpp"

namespace lockstep::drbdmeta {

namespace {

using file_handle = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;

constexpr std::size_t window_bytes = 4U << 20U;

// Takes a dump without doing anything with it.
class checker : public dump_receiver {
public:
    result<> head(const dump_head& value) override {
        head_ = value;
        return {};
    }
    result<> words(std::uint64_t, std::uint64_t) override { return {}; }
    const dump_head& seen() const { return head_; }

private:
    dump_head head_;
};

constexpr long piped_bytes_max = 4L << 30U;

ssize_t read_and_copy(void* copy, char* into, std::size_t size) {
    auto* const to = static_cast<std::FILE*>(copy);
    const std::size_t count =
        std::ftell(to) > piped_bytes_max ? 0 : std::fread(into, 1, size, stdin);
    return static_cast<ssize_t>(std::fwrite(into, 1, count, to));
}

// The copy ends shortly after the first syntax error, which the caller then finds in it.
result<file_handle> copy_standard_input(const session& with) {
    file_handle copy(std::tmpfile(), std::fclose);
    const file_handle input(::fopencookie(copy.get(), "r", {read_and_copy, {}, {}, {}}),
                            std::fclose);
    if (copy && input) {
        checker check;
        (void)parse_dump(input.get(), check, with.call.version);
        if (std::ftell(copy.get()) > piped_bytes_max) {
            return stop(20, "standard input is larger than 4 GiB: name the dump as a file\n");
        }
        if (std::ferror(copy.get()) == 0 && std::fseek(copy.get(), 0, SEEK_SET) == 0) {
            return copy;
        }
    }
    return stop(
        20, fmt::format("cannot keep the dump from standard input: {}\n", std::strerror(errno)));
}

// A file to be read twice: the argument, or a copy of standard input.
result<file_handle> open_dump(const session& with) {
    if (!with.call.arguments.empty()) {
        const std::string& name = with.call.arguments[0];
        file_handle file(std::fopen(name.c_str(), "re"), std::fclose);
        if (!file) {
            return stop(20, fmt::format("open of '{}' failed: {}\n", name, std::strerror(errno)));
        }
        if (std::error_code ignored; std::filesystem::is_directory(name, ignored)) {
            return stop(
                20, fmt::format("'{}' is a directory: name the file that dump-md wrote\n", name));
        }
        return file;
    }
    return copy_standard_input(with);
}

// Writes the bitmaps of a dump where the metadata has its own, window by window. Those of v09 share
// the area: the first one fills all of it, each other one puts its words in between.
class bitmap_restorer : public dump_receiver {
public:
    explicit bitmap_restorer(metadata& target)
        : target_(target), peers_(target.block.bitmaps), area_bytes_(target.bitmap_bytes()),
          window_(window_bytes / row_bytes() * row_bytes()), progress_(target.out()) {}

    result<> head(const dump_head&) override { return {}; }

    result<> bitmap(std::uint32_t index) override {
        auto finished = index == 0 ? result<>() : finish();
        index_ = index;
        written_ = 0;
        return finished;
    }

    result<> words(std::uint64_t count, std::uint64_t word) override {
        while (count != 0) {
            if (written_ == area_bytes_) {
                too_large_ = true;
                return {};
            }
            own_.push_back(word);
            --count;
            if (own_.size() * sizeof word == window_.size() / peers_) {
                if (auto flushed = flush(); !flushed) {
                    return flushed;
                }
            }
        }
        return {};
    }

    // The rest of the last bitmap, if the dump says less than there is, becomes zero.
    result<> finish() {
        while (written_ < area_bytes_) {
            if (auto flushed = flush(); !flushed) {
                return flushed;
            }
        }
        if (std::exchange(too_large_, false)) {
            target_.out().remark("Bitmap info too large, truncated!\n");
        }
        return {};
    }

private:
    // A multiple of it holds whole words of all bitmaps and whole blocks.
    std::uint64_t row_bytes() const { return std::uint64_t{format::block_bytes} * peers_; }

    result<> flush() {
        const auto part =
            window_.first(std::min<std::uint64_t>(window_.size(), area_bytes_ - written_));
        const std::uint64_t at = target_.at().bitmap + written_;
        if (index_ == 0) {
            std::fill(part.begin(), part.end(), std::byte{0});
        } else if (auto read = target_.device().read(at, part, "meta_restore_md"); !read) {
            return read;
        }
        // Of v09, half of the last word may be left over: padding.
        const std::uint64_t fits = format::peer_bitmap_bytes(part.size(), peers_, index_);
        const std::uint64_t words = (fits + 7) / 8;
        too_large_ = too_large_ || own_.size() > words;
        own_.resize(words);
        std::vector<std::byte> bytes(words * 8);
        format::bitmap_to_disk(own_, bytes);
        format::put_peer_bitmap(const_byte_span(bytes).first(fits), peers_, index_, part);
        auto wrote = target_.device().write(at, part, "meta_restore_md");
        written_ += part.size();
        own_.clear();
        if (wrote) {
            progress_.show(written_ + index_ * area_bytes_, area_bytes_ * peers_);
        }
        return wrote;
    }

    metadata& target_;
    std::uint32_t peers_;
    std::uint32_t index_ = 0;
    std::uint64_t area_bytes_;
    std::uint64_t written_ = 0;      // of the area, for this bitmap
    std::vector<std::uint64_t> own_; // what comes next of it
    bool too_large_ = false;
    aligned_buffer window_;
    console::progress progress_;
};

format::al_striping chosen_striping(const session& with, const dump_head& head) {
    if (with.call.striping_given && with.call.striping != head.striping()) {
        with.out.remark("override activity log striping from commandline\n");
        return with.call.striping;
    }
    return head.striping();
}

void take_over(format::superblock_v09& block, const dump_head& head) {
    block.la_size_sectors = head.la_size_sectors;
    block.uuids = head.uuids;
    block.device_uuid = head.device_uuid;
    block.flags = head.flags;
    block.peer_max_bio_size = head.peer_max_bio_size;
    block.node_id = head.node_id;
    block.members = head.members;
    block.peers = head.peers;
    block.past = head.past;
    block.position = head.position;
    block.voters = head.voters;
    block.unbroken_sync = head.unbroken_sync;
    block.device_block = head.device_block;
}

result<> write_restored(metadata& target, std::FILE* file) {
    if (std::fseek(file, 0, SEEK_SET) != 0) {
        return stop(20, fmt::format("cannot read the dump again: {}\n", std::strerror(errno)));
    }
    bitmap_restorer restorer(target);
    return parse_dump(file, restorer, target.version())
        .and_then([&] { return restorer.finish(); })
        .and_then([&] { return target.write_empty_activity_log(); })
        .and_then([&] { return target.write_superblock(); });
}

} // namespace

outcome verify_dump(const session& with) {
    const auto file = open_dump(with);
    if (!file) {
        return tl::unexpected(file.error());
    }
    checker check;
    if (auto parsed = parse_dump(file->get(), check, with.call.version); !parsed) {
        return tl::unexpected(parsed.error());
    }
    with.out.print("input file parsed ok\n");
    return 0;
}

outcome restore_md(const session& with) {
    const auto file = open_dump(with);
    if (!file) {
        return tl::unexpected(file.error());
    }
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    if (opened->found() != md_found::nowhere &&
        !with.out.confirmed("Valid meta-data in place, overwrite?")) {
        return 1;
    }
    checker check;
    if (auto parsed = parse_dump(file->get(), check, with.call.version); !parsed) {
        return tl::unexpected(parsed.error());
    }
    with.out.remark("reinitializing\n");
    metadata& target = *opened;
    const auto& head = check.seen();
    auto ready = target
                     .renew(with.call.version, chosen_striping(with, head), head.bitmaps,
                            head.blocks_per_bit())
                     .and_then([&target] { return check_for_existing_data(target); });
    if (!ready) {
        return tl::unexpected(ready.error());
    }
    take_over(target.block, head);
    target.checkpoints.counters = head.checkpoints;
    target.clip_size();
    if (auto written = write_restored(target, file->get()); !written) {
        return stop(written.error().code, written.error().what + "Writing failed\n");
    }
    target.record_device();
    with.out.print("Successfully restored meta data\n");
    return 0;
}

} // namespace lockstep::drbdmeta
