#include "agent/drbdsetup/change_commands.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <deque>
#include <optional>

#include <fmt/format.h>

#include "agent/drbdmeta/last_disks.hpp"
#include "agent/drbdmeta/minor.hpp"
#include "agent/drbdsetup/file_system_freeze.hpp"
#include "agent/drbdsetup/forced_promotion.hpp"
#include "agent/drbdsetup/messages.hpp"
#include "agent/drbdsetup/query_commands.hpp"
#include "kernel/base/drbd_mode.hpp"

namespace lockstep::drbdsetup {

namespace {

// As long as the original waits for an answer of the kernel.
constexpr std::int64_t answer_ms = 120000;

std::uint64_t sectors(const invocation& asked, std::string_view option, std::uint64_t fallback) {
    const std::string text = asked.value(option, "");
    return text.empty() ? fallback : std::strtoull(text.c_str(), nullptr, 10);
}

// A path that means the same to the engine, whose working directory is another.
std::string absolute(const std::string& path) {
    if (path.empty() || path[0] == '/') {
        return path;
    }
    const std::unique_ptr<char, void (*)(void*)> here(::getcwd(nullptr, 0), &std::free);
    return here ? fmt::format("{}/{}", here.get(), path) : "/" + path;
}

// The engine opens the device itself; this look only makes the mistake of a forgotten argument
// ("internal" taken for a device) visible at once, in the original's words.
result<> check_block_device(const std::string& typed) {
    const int device = ::open(typed.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (device < 0) {
        return fail_errno(errno, fmt::format("Can not open device '{}'", typed), {},
                          "The arguments of attach are MINOR, the data device, the metadata device "
                          "(the same for internal), and internal, flexible or a slot number.");
    }
    struct stat seen = {};
    // Whether a regular file will do is the engine's to say (its option --files).
    const bool is_device =
        ::fstat(device, &seen) == 0 && (S_ISBLK(seen.st_mode) || S_ISREG(seen.st_mode));
    ::close(device);
    if (!is_device) {
        return fail(fmt::format("{} is not a block device!", typed), {},
                    "To use a file, make a loop device of it: losetup -f --show FILE.");
    }
    return {};
}

result<> fill_attach(const invocation& asked, control::request& into) {
    into.backing_device = absolute(asked.arguments[0]);
    into.meta_device = absolute(asked.arguments[1]);
    into.meta_index = asked.arguments[2];
    // Old names of the kernel for internal and flexible (drbd.h: DRBD_MD_INDEX_INTERNAL,
    // ..._FLEX_EXT, ..._FLEX_INT).
    if (into.meta_index == "-1" || into.meta_index == "-3") {
        into.meta_index = "internal";
    } else if (into.meta_index == "-2") {
        into.meta_index = "flexible";
    }
    const bool digits = !into.meta_index.empty() && into.meta_index.size() < 10 &&
                        into.meta_index.find_first_not_of("0123456789") == std::string::npos;
    if (into.meta_index != "internal" && into.meta_index != "flexible" && !digits) {
        return fail(fmt::format("'{}' is no metadata index", asked.arguments[2]), {},
                    "Give internal, flexible, or the number of a slot on the metadata device.");
    }
    for (const std::string& typed : {asked.arguments[0], asked.arguments[1]}) {
        result<> checked = check_block_device(typed);
        if (!checked) {
            return checked;
        }
    }
    return {};
}

result<> fill_new_minor(const invocation& asked, control::request& into) {
    const std::optional<unsigned> minor = drbdmeta::minor_of(asked.arguments[1]);
    if (!minor || *minor > control::max_minor) {
        return fail(
            fmt::format("Cannot determine minor device number of device '{}'", asked.arguments[1]));
    }
    const std::string& volume = asked.arguments[2];
    const bool digits = !volume.empty() && volume.size() < 6 &&
                        volume.find_first_not_of("0123456789") == std::string::npos;
    const unsigned long number = digits ? std::strtoul(volume.c_str(), nullptr, 10) : 0;
    if (!digits || number > control::max_volume) {
        return fail(fmt::format("'{}' is no volume number", volume), {},
                    fmt::format("Give a number from 0 to {}.", control::max_volume));
    }
    into.minor = *minor;
    into.volume = static_cast<std::uint32_t>(number);
    if (const std::string given = asked.value("discard-granularity", ""); !given.empty()) {
        return options::parse_discard_granularity(given).map(
            [&into](std::uint32_t bytes) { into.discard_granularity_bytes = bytes; });
    }
    return {};
}

result<control::request> request_of(const invocation& asked) {
    control::request made;
    made.what = *asked.row->request;
    made.minor = asked.minor;
    made.node_id = asked.node_id;
    made.peer_node_id = asked.peer_node_id;
    if (const std::string source = asked.value("sync-from-peer-node-id", ""); !source.empty()) {
        made.peer_node_id = static_cast<std::uint32_t>(std::strtoul(source.c_str(), nullptr, 10));
    }
    made.volume = asked.volume.value_or(0);
    made.settings = asked.settings;
    made.set_defaults = asked.set_defaults;
    made.force = asked.has("force") || asked.has("force-resync");
    made.by_intention = asked.has("diskless");
    made.peer_outdated = asked.has("peer-outdated");
    made.discard_my_data = asked.has("discard-my-data");
    made.tentative = asked.has("tentative");
    made.clear_bitmap = asked.has("clear-bitmap");
    made.keep_bitmap = asked.value("reset-bitmap", "yes") == "no";
    made.assume_clean = asked.has("assume-clean");
    made.assume_peer_has_space = asked.has("assume-peer-has-space");
    made.size_sectors = sectors(asked, "size", 0);
    made.start_sector = sectors(asked, "start", control::where_it_stopped);
    made.stop_sector = sectors(asked, "stop", control::whole_device);
    made.limit_ms =
        static_cast<std::uint32_t>(std::strtoul(asked.value("limit", "0").c_str(), nullptr, 10));
    made.local_address = asked.local_address;
    made.peer_address = asked.peer_address;
    result<> filled;
    if (made.what == control::command::attach) {
        filled = fill_attach(asked, made);
    } else if (made.what == control::command::new_minor) {
        filled = fill_new_minor(asked, made);
    } else if (made.what == control::command::rename_resource) {
        made.new_name = asked.arguments[0];
    } else if (made.what == control::command::set_node_id) {
        filled = is_drbd_9_mode().map([&made](bool is_9) { made.is_drbd_9_mode = is_9; });
    }
    if (!filled) {
        return tl::unexpected<error>(filled.error());
    }
    return made;
}

result<client_pointer> engine_of(const session& now) {
    const invocation& asked = now.asked;
    if (asked.row->request == control::command::new_minor) {
        return now.nodes.of_resource(asked.arguments[0]);
    }
    if (asked.object_kind == on_minor) {
        return now.nodes.of_minor(asked.minor);
    }
    if (asked.object_kind == on_resource) {
        return now.nodes.of_resource(asked.object);
    }
    return now.nodes.of_connection(asked.local_address, asked.peer_address);
}

drbdmeta::disk_names disks_of(const control::request& attach) {
    return {attach.backing_device, attach.meta_device, attach.meta_index};
}

// One change of one object. Several are begun before the first is waited for.
class change {
public:
    change(const session& of, const invocation& asked)
        : now_{asked, of.nodes, of.terminal, of.program} {}

    void begin() { exit_code_ = try_to_begin(); }
    int end();

private:
    int try_to_begin();
    result<> freeze_if_wanted(engine_client& engine);

    const session now_;
    int exit_code_ = exit_ok;
    std::optional<drbdmeta::minor_lock> held_;
    control::request what_;
    owned_fd frozen_;
    client_pointer engine_; // none: it was not asked
};

result<> change::freeze_if_wanted(engine_client& engine) {
    if (what_.what != control::command::suspend_io) {
        return {};
    }
    return engine.look().and_then([this](const control::snapshot& seen) -> result<> {
        // A freeze writes, so it would not end on a suspended device.
        if (now_.asked.value("bdev-freeze", seen.is_drbd_9_mode ? "yes" : "no") == "no" ||
            seen.suspended()) {
            return {};
        }
        return freeze_file_system(what_.minor).map([this](owned_fd held) {
            frozen_ = std::move(held);
        });
    });
}

int change::try_to_begin() {
    const invocation& asked = now_.asked;
    // The lock keeps drbdmeta and other drbdsetups from the device meanwhile. One that waits does
    // not hold up the one that takes the disk away.
    const bool takes_away = asked.row->request == control::command::detach && asked.has("force");
    if (asked.object_kind == on_minor && !takes_away) {
        result<drbdmeta::minor_lock> lock = drbdmeta::minor_lock::take(asked.minor);
        if (!lock) {
            now_.terminal.complain(lock.error().what);
            return exit_usage;
        }
        held_.emplace(std::move(*lock));
    }
    result<control::request> what = request_of(asked);
    if (!what) {
        return now_.refuse(what.error());
    }
    what_ = std::move(*what);
    // Internal metadata tell by themselves whose disk it is; drbdmeta has looked at them.
    if (what_.what == control::command::attach && what_.meta_index != "internal") {
        if (const result<> meant = drbdmeta::check_whose_disks(what_.minor, disks_of(what_));
            !meant) {
            return now_.refuse(meant.error());
        }
    }
    result<client_pointer> engine = engine_of(now_);
    if (!engine) {
        return now_.refuse(engine.error());
    }
    if (what_.what == control::command::primary && what_.force &&
        daemon_refuses_force((*engine)->engine().resource)) {
        return exit_state;
    }
    if (const result<> frozen = freeze_if_wanted(**engine); !frozen) {
        return now_.refuse(frozen.error());
    }
    if (const result<> sent = (*engine)->put(what_); !sent) {
        return now_.refuse(sent.error());
    }
    engine_ = std::move(*engine);
    return exit_ok;
}

int change::end() {
    if (engine_ == nullptr) {
        return exit_code_;
    }
    const result<control::reply> answer =
        engine_->answer_to(what_, now_ms() + answer_ms,
                           [this](const std::string& reason) { now_.tell_pending(reason); });
    const int ended = answer ? now_.report(*answer) : now_.refuse(answer.error());
    if (ended == exit_ok && what_.what == control::command::attach) {
        remember_attached(what_.minor, what_.backing_device, what_.meta_index);
        // Without the file an exchange is not noticed: no reason to call this attach a failure.
        static_cast<void>(drbdmeta::remember_disks(what_.minor, disks_of(what_)));
    }
    if (ended == exit_ok && what_.what == control::command::resume_io) {
        wait_for_thaw(what_.minor);
    }
    return ended;
}

} // namespace

int run_change(const session& now) {
    std::deque<change> all;
    all.emplace_back(now, now.asked);
    for (const invocation& other : now.asked.others) {
        all.emplace_back(now, other);
    }
    for (change& each : all) {
        each.begin();
    }
    int code = exit_ok;
    for (change& each : all) {
        const int exit_code = each.end();
        code = code == exit_ok ? exit_code : code;
    }
    return code;
}

} // namespace lockstep::drbdsetup
