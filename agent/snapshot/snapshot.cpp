#include "agent/snapshot/snapshot.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/random.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include <fmt/format.h>

#include "agent/drbdsetup/engines.hpp"
#include "kernel/base/file_replacement.hpp"

namespace lockstep::snapshots {

namespace {

constexpr std::int64_t answer_within_ms = 15'000;

result<drbdsetup::client_pointer> engine_of(const std::string& resource) {
    return drbdsetup::engines{control::runtime_directory{}}.of_resource(resource);
}

result<> ask(const std::string& resource, const control::request& what) {
    return engine_of(resource)
        .and_then([&what](const auto& client) {
            return client->ask(what, drbdsetup::now_ms() + answer_within_ms);
        })
        .and_then([](const control::reply& said) {
            return said.ok ? result<>{} : fail(said.text, {}, said.remedy);
        });
}

} // namespace

result<control::snapshot> state_of(const std::string& resource) {
    return engine_of(resource).and_then([](const auto& client) { return client->look(); });
}

result<snapshot> snapshot::take(const std::string& resource, std::uint32_t room_mib) {
    const auto state = state_of(resource);
    if (!state) {
        return tl::unexpected(state.error());
    }
    snapshot made;
    made.resource_ = resource;
    if (::getrandom(&made.id_, sizeof made.id_, 0) < 0) {
        return fail_errno(errno, "there is no random number");
    }
    made.id_ <<= 16U; // each volume adds its number
    const std::string claim =
        fmt::format("{}/{}.lock", claims_directory(), format::snapshot_claim(made.id_));
    made.claim_.reset(::open(claim.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!made.claim_.valid() || ::flock(made.claim_.get(), LOCK_EX) != 0) {
        return fail_errno(errno, "cannot lock the claim of the snapshot", claim);
    }
    (void)write_whole(made.claim_.get(), claim, resource); // for claims::remove_abandoned()
    control::request what;
    what.what = control::command::take_snapshot;
    what.snapshot_id = made.id_;
    what.room_mib = room_mib;
    result<> done = ask(resource, what);
    for (const control::volume_snapshot& each : state->volumes) {
        done = done.and_then([&] { return made.open_image(each, room_mib); });
    }
    if (!done) {
        ::unlink(claim.c_str());
        return tl::unexpected(done.error());
    }
    return made;
}

// Neither file keeps a name, so that not even a power loss leaves one behind.
result<> snapshot::open_image(const control::volume_snapshot& of, std::uint32_t room_mib) {
    const std::filesystem::path file = format::snapshot_path(of.undo_file, id_ + of.volume);
    auto image = undo_image::open(file);
    ::unlink(file.c_str());
    if (!image) {
        const result<> ended = end();
        return ended ? tl::unexpected(image.error()) : ended;
    }
    owned_fd writes(::open(file.parent_path().c_str(), O_RDWR | O_TMPFILE | O_CLOEXEC, 0600));
    if (writes.valid()) {
        image->keep_writes_in(std::move(writes), room_mib);
    }
    image->hold(owned_fd(::fcntl(claim_.get(), F_DUPFD_CLOEXEC, 0)));
    return image->use_disk(of.backing_device, false).map([&] {
        volumes_.emplace(of.volume, volume{of.minor, *std::move(image)});
    });
}

bool snapshot::is_intact() const {
    return std::ranges::all_of(volumes_, [](const auto& each) {
        return each.second.image.is_complete() && !each.second.image.has_refused();
    });
}

result<> snapshot::end() {
    const bool was_intact = is_intact();
    control::request what;
    what.what = control::command::end_snapshot;
    what.snapshot_id = id_;
    const result<> ended = ask(resource_, what);
    ::unlink(fmt::format("{}/{}.lock", claims_directory(), format::snapshot_claim(id_)).c_str());
    if (was_intact) {
        return {};
    }
    return fail("the snapshot has failed: " + (ended
                                                   ? "its disk could not be read, its server was "
                                                     "killed, or writes to it have used up its room"
                                                   : ended.error().what),
                {}, "do not rely on what was read from it; the resource itself is not affected");
}

} // namespace lockstep::snapshots
