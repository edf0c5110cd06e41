#include "agent/drbdmeta/commands.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string_view>

#include <fmt/format.h>

#include "agent/drbdmeta/minor.hpp"
#include "agent/drbdmeta/version_probe.hpp"
#include "kernel/base/check.hpp"

namespace lockstep::drbdmeta {

namespace {

struct handler {
    std::string_view name;
    outcome (*function)(const session&);
};

constexpr std::array handlers = {
    handler{"get-gi", get_gi},
    handler{"show-gi", show_gi},
    handler{"dump-md", dump_md},
    handler{"restore-md", restore_md},
    handler{"verify-dump", verify_dump},
    handler{"apply-al", apply_al},
    handler{"wipe-md", wipe_md},
    handler{"outdate", outdate},
    handler{"invalidate", invalidate},
    handler{"dstate", dstate},
    handler{"read-dev-uuid", read_device_uuid},
    handler{"write-dev-uuid", write_device_uuid},
    handler{"set-gi", set_gi},
    handler{"check-resize", check_resize},
    handler{"create-md", create_md},
    handler{"forget-peer", forget_peer},
    handler{"set-max-peers", set_max_peers},
    handler{"check-max-peers", set_max_peers},
    handler{"roll-back", roll_back},
    handler{"await-discard", await_discard},
    handler{"repair-md", repair_md},
    handler{"dump-superblock", dump_superblock},
    handler{"hexdump-superblock", dump_superblock},
};

// drbdadm says v08 whatever the disk has. Verbs that make metadata mean what they say.
invocation with_version_as_found(const invocation& call, std::optional<unsigned> minor) {
    const std::string_view verb = call.command->name;
    if (std::getenv("LOCKSTEP_VERSION_AS_FOUND") == nullptr || call.version != md_version::v08 ||
        verb == "create-md" || verb.ends_with("-max-peers") || verb == "restore-md" ||
        verb == "verify-dump") {
        return call;
    }
    const std::optional<std::uint32_t> peer = peer_if_v09(call, minor);
    invocation meant = call;
    if (peer) {
        meant.version = md_version::v09;
        meant.node_id = peer;
    }
    return meant;
}

// Holds the minor's lock while the command runs.
outcome run_command(const invocation& call) {
    const console out(call.force, call.verbosity);
    const auto* const found =
        std::find_if(handlers.begin(), handlers.end(),
                     [&call](const handler& entry) { return entry.name == call.command->name; });
    LOCKSTEP_CHECK(found != handlers.end());
    if (call.drbd_device == "-") {
        return found->function({call, out, {}});
    }
    const auto minor = minor_of(call.drbd_device);
    if (!minor) {
        return stop(20, fmt::format("Cannot determine minor device number of drbd device '{}'\n",
                                    call.drbd_device));
    }
    const auto lock = minor_lock::take(*minor);
    if (!lock) {
        return tl::unexpected(lock.error());
    }
    const auto attached = is_attached(*minor);
    if (!attached) {
        return tl::unexpected(attached.error());
    }
    if (*attached && call.command->modifies) {
        return stop(20, fmt::format("Device '{}' is configured!\n"
                                    "Its disk is attached. Run drbdadm detach or down first, or "
                                    "drbdadm adjust to apply a changed\n"
                                    "configuration.\n",
                                    call.drbd_device));
    }
    const invocation meant = with_version_as_found(call, minor);
    auto code = found->function({meant, out, minor});
    if (*attached) {
        out.remark(fmt::format("# Output might be stale, since minor {} is attached\n", *minor));
    }
    return code;
}

} // namespace

void session::expect_arguments(std::size_t expected) const {
    if (call.arguments.size() > expected) {
        out.remark("Ignoring additional arguments\n");
    }
}

result<metadata> session::open_valid() const {
    auto opened = metadata::open(call, out, minor);
    if (opened && opened->found() == md_found::nowhere) {
        return stop_without_metadata(*opened);
    }
    if (opened && opened->found() == md_found::at_last_known_place) {
        return stop(1, "No valid meta data found in its place: the device has grown, run "
                       "check-resize\n");
    }
    return opened;
}

tl::unexpected<error> stop_without_metadata(metadata& looked_at) {
    std::string text = "No valid meta data found\n";
    const auto& known = looked_at.known();
    const bool damaged = looked_at.damaged();
    const bool is_v08 = looked_at.version() == md_version::v08;
    const auto looked = looked_at.look_for(is_v08 ? md_version::v09 : md_version::v08);
    if (looked && looked_at.found() != md_found::nowhere) {
        text += fmt::format("The metadata on {} have format {}: create-md converts them.\n",
                            looked_at.device().name(), is_v08 ? "DRBD 9 (v09)" : "DRBD 8.4 (v08)");
    } else if (known && known->size > looked_at.device().size()) {
        // One that lost its end, to a wrong partition table or a shrunk volume, is no new disk.
        text += fmt::format(
            "{} has {} bytes; when this minor was attached last, {} had {}.\n"
            "The metadata are at the end of the disk: give it its old size again before "
            "anything is\nwritten to it.\n",
            looked_at.device().name(), looked_at.device().size(),
            known->name.empty() ? "its disk" : known->name, known->size);
    } else if (damaged) {
        text += fmt::format("The metadata on {} are damaged. Run restore-md with a saved dump, or "
                            "create-md for a full\n"
                            "sync from the peer.\n",
                            looked_at.device().name());
    }
    return stop(1, std::move(text));
}

int run(int argc, char** argv) {
    const auto call = read_command_line(argc, argv);
    const outcome code = call.and_then([](const invocation& good) { return run_command(good); });
    const bool flushed = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
    if (!code) {
        std::fputs(code.error().what.c_str(), stderr);
        return code.error().code == 0 ? 1 : code.error().code;
    }
    if (!flushed) {
        std::fputs("drbdmeta: cannot write the output\n", stderr);
        return 10;
    }
    return *code;
}

} // namespace lockstep::drbdmeta
