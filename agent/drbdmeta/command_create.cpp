// create-md: new metadata, after making sure that nothing of value is in its place.
#include <algorithm>

#include <fmt/format.h>

#include "agent/drbdmeta/commands.hpp"
#include "agent/drbdmeta/existing_data.hpp"
#include "agent/drbdmeta/last_disks.hpp"

namespace lockstep::drbdmeta {

namespace {

// Version 0.7 has its magic behind a size and five generation counters.
constexpr std::size_t magic_v07_offset = 28;
// Its internal metadata took the last 128 MiB of the device, the superblock first.
constexpr std::uint64_t fixed_internal_bytes =
    std::uint64_t{format::indexed_slot_sectors} * format::sector_bytes;

tl::unexpected<error> cancelled(const session& with) {
    with.out.print("Operation cancelled.\n");
    return stop(1);
}

tl::unexpected<error> refuse_block(const metadata& target, std::uint64_t offset,
                                   std::string_view version, std::string_view what_to_do) {
    const std::string& name = target.device().name();
    return stop(20,
                fmt::format("There appears to be a {} meta data block already in place on {} "
                            "at byte offset {}.\n{}, or, if it is of no use any more,\nremove "
                            "it first: dd if=/dev/zero of={} bs=4096 seek={} count=1 "
                            "conv=notrunc\n",
                            version, name, offset, what_to_do, name, offset / format::block_bytes));
}

// Metadata that cannot be converted describes somebody's data, too: it is not replaced, whatever is
// forced.
result<> refuse_foreign(metadata& target, std::uint64_t offset) {
    aligned_buffer buffer(format::block_bytes);
    if (auto read = target.device().read(offset, buffer.all(), "other metadata"); !read) {
        return read;
    }
    if (load_big<std::uint32_t>(buffer.all().data() + magic_v07_offset) != format::magic_v07) {
        return {};
    }
    return refuse_block(target, offset, "v07",
                        "Converting it is not supported. Convert it with the drbdmeta of "
                        "drbd-utils");
}

result<> refuse_foreign(metadata& target) {
    const std::uint64_t size = target.device().size();
    if (target.call().where.kind == format::placement_kind::internal &&
        size >= fixed_internal_bytes + format::block_bytes) {
        const std::uint64_t fixed =
            size / format::block_bytes * format::block_bytes - fixed_internal_bytes;
        if (auto free = refuse_foreign(target, fixed); !free) {
            return free;
        }
    }
    return refuse_foreign(target, target.superblock_offset());
}

void say_what_is_there(const session& with, const metadata& target) {
    if (with.call.where.kind == format::placement_kind::internal) {
        with.out.remark(fmt::format("You want me to create a {} style flexible-size internal meta "
                                    "data block.\nThere appears to be a {} flexible-size internal "
                                    "meta data block\nalready in place on {} at byte offset {}\n",
                                    name_of(with.call.version), name_of(target.version()),
                                    with.call.device, target.superblock_offset()));
    }
}

// Whether the metadata of the other version that are in place were converted. If not, there are
// none, or the user wants new ones in their place.
result<bool> convert_if_wanted(const session& with, metadata& target) {
    const md_version wanted = with.call.version;
    const md_version other = wanted == md_version::v08 ? md_version::v09 : md_version::v08;
    if (auto looked = target.look_for(other); !looked) {
        return tl::unexpected(looked.error());
    }
    if (target.damaged()) {
        return refuse_block(target, target.superblock_offset(), name_of(other),
                            "It cannot be used as it is. restore-md brings back what dump-md has "
                            "saved");
    }
    if (target.found() == md_found::nowhere) {
        return false;
    }
    if (with.call.initial_uuid || with.call.device_uuid != 0) {
        return stop(10, fmt::format("{} has {} meta data, whose conversion keeps their UUIDs. "
                                    "Leave out {}, or run wipe-md first.\n",
                                    with.call.device, name_of(other),
                                    with.call.initial_uuid ? "--initial-current-uuid"
                                                           : "--assign-device-uuid"));
    }
    if (target.found() == md_found::at_last_known_place) {
        return stop(20, fmt::format("{} has grown, and its {} meta data are where it ended before. "
                                    "Move them first: {} {} {} {} internal check-resize\n",
                                    with.call.device, name_of(other), with.call.program,
                                    with.call.drbd_device, name_of(other), with.call.device));
    }
    say_what_is_there(with, target);
    if (with.out.confirmed(fmt::format("Valid {} meta-data found, convert to {}?", name_of(other),
                                       name_of(wanted)))) {
        if (with.call.max_peers != 1) {
            with.out.remark(fmt::format("Warning: setting max_peers to 1 instead of {}\n\n",
                                        with.call.max_peers));
        }
        with.out.print("Writing meta data...\n");
        return convert(target).map([] { return true; });
    }
    if (!with.out.confirmed(fmt::format("So you want me to replace the {} meta-data\n"
                                        "with newly initialized {} meta-data?",
                                        name_of(other), name_of(wanted)))) {
        return cancelled(with);
    }
    return false;
}

result<> ask_to_overwrite(const session& with, const metadata& target) {
    if (with.call.where.kind != format::placement_kind::internal) {
        if (!with.out.confirmed("Valid meta data seems to be in place.\n"
                                "Do you really want to overwrite?")) {
            return cancelled(with);
        }
        return {};
    }
    say_what_is_there(with, target);
    if (target.block.striping() != with.call.striping &&
        with.out.confirmed("Do you want to change the activity log stripe settings *only*?")) {
        return stop(30, "Sorry, not yet fully implemented\n"
                        "Try dump-md > dump.txt; restore-md -s x -z y dump.txt\n");
    }
    if (!with.out.confirmed("Do you really want to overwrite the existing meta-data?")) {
        return cancelled(with);
    }
    return {};
}

result<> zero_bitmap(const session& with, metadata& target) {
    if (with.call.bitmap == bitmap_mode::skip) {
        with.out.remark("SKIPPED initializing bitmap area\n");
        return {};
    }
    const auto layout = format::lay_out(with.call.where, target.device().size(), 0,
                                        target.block.striping(), target.block.bitmaps);
    if (!layout) {
        return tl::unexpected(layout.error());
    }
    // No more than a bitmap for the largest device, however large the metadata device is.
    constexpr std::uint64_t largest = format::device_sectors_max / format::block_sectors / 8;
    const std::uint64_t bytes = std::min(layout->bitmap_bytes_max, largest * target.block.bitmaps);
    with.out.remark(fmt::format("initializing bitmap ({}) to all zero{}\n",
                                pretty_size(bytes / 1024),
                                with.call.bitmap == bitmap_mode::pwrite ? " using pwrite" : ""));
    return target.device().zero(layout->bitmap_offset, bytes, with.call.bitmap);
}

result<> write_all(const session& with, metadata& target) {
    with.out.print("initializing activity log\n");
    return target.write_empty_activity_log()
        .and_then([&] { return zero_bitmap(with, target); })
        .and_then([&] {
            target.block.peer_max_bio_size = with.call.peer_max_bio_size;
            target.block.uuids.current =
                with.call.initial_uuid.value_or(target.block.uuids.current);
            target.block.flags |= with.call.initial_flags;
            if (with.call.device_uuid != 0) {
                target.block.device_uuid = with.call.device_uuid;
            }
            with.out.print("Writing meta data...\n");
            return target.write_superblock();
        });
}

outcome finish(const session& with, metadata& target) {
    target.record_device();
    if (with.minor && !with.call.dry_run) {
        if (auto forgotten = forget_disks(*with.minor); !forgotten) {
            with.out.remark(forgotten.error().what);
        }
    }
    with.out.print("New drbd meta data block successfully created.\n");
    return 0;
}

} // namespace

outcome create_md(const session& with) {
    with.expect_arguments(with.call.version == md_version::v09 ? 1 : 0);
    auto opened = metadata::open(with.call, with.out, with.minor);
    if (!opened) {
        return tl::unexpected(opened.error());
    }
    metadata& target = *opened;
    if (target.found() == md_found::at_last_known_place) {
        if (with.call.striping_given && target.block.striping() != with.call.striping) {
            return stop(20, "Cannot move after offline resize and change AL-striping at the same "
                            "time, yet.\n");
        }
        if (!with.call.force &&
            with.out.confirmed("Move internal meta data from last-known position?\n")) {
            const auto moved = check_for_existing_data(target).and_then(
                [&target] { return move_after_resize(target); });
            if (!moved) {
                return tl::unexpected(moved.error());
            }
            return 0;
        }
    }
    const bool overwrite = target.found() == md_found::here;
    const auto converted = overwrite ? result<bool>(false) : convert_if_wanted(with, target);
    if (!converted) {
        return tl::unexpected(converted.error());
    }
    if (*converted) {
        return finish(with, target);
    }
    const auto may = overwrite ? ask_to_overwrite(with, target) : refuse_foreign(target);
    const auto created =
        may.and_then([&] {
               return target.renew(with.call.version, with.call.striping, with.call.max_peers);
           })
            .and_then([&] { return check_for_existing_data(target); })
            .and_then([&] { return write_all(with, target); });
    if (!created) {
        return tl::unexpected(created.error());
    }
    return finish(with, target);
}

} // namespace lockstep::drbdmeta
