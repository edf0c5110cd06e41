// lockstep divergence: describes a split brain, and shows the data that its repair discarded.
#include <sys/utsname.h>

#include <algorithm>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/divergence/report.hpp"
#include "agent/drbdsetup/engines.hpp"
#include "agent/snapshot/image_mount.hpp"

namespace {

using namespace lockstep;
using snapshots::undo_image;

struct arguments {
    std::string resource;
    std::optional<std::uint32_t> volume;
    std::string mount;
    std::string image;
    bool is_partial = false;
};

divergence::host_names names_for(const std::string& resource) {
    utsname system = {};
    ::uname(&system);
    divergence::host_names names{system.nodename, "the peer"};
    config::document read;
    config::diagnostics found;
    if (!config::reader(read, found).read_file("/etc/drbd.conf")) {
        return names;
    }
    config::select_hosts(read, {names.own, config::have_local_address}, found);
    for (const auto& each : read.resources) {
        if (each->name == resource && each->me != nullptr) {
            config::select_peer(*each, std::nullopt, false, found);
            if (each->peer != nullptr && !each->peer->names.empty()) {
                names.peer = each->peer->names.front();
            }
        }
    }
    return names;
}

result<int> report(const control::snapshot& state, const arguments& given) {
    if (given.volume || given.is_partial) {
        return fail("--volume and --partial select what to show", {},
                    "add --mount DIRECTORY or --image FILE");
    }
    fmt::print("{}", divergence::describe_divergence(state, names_for(state.resource)));
    for (const control::volume_snapshot& each : state.volumes) {
        if (const auto image = undo_image::open(each.undo_file)) {
            fmt::print("{}", divergence::describe_undo_file(state, each, *image));
        }
    }
    return divergence::has_split_brain(state) ? 2 : 0;
}

result<> show(const control::snapshot& state, const arguments& given) {
    const auto volume = std::ranges::find(state.volumes, given.volume.value_or(0),
                                          &control::volume_snapshot::volume);
    if (volume == state.volumes.end()) {
        return fail(fmt::format("there is no volume {}", given.volume.value_or(0)), {},
                    "select one with --volume");
    }
    return undo_image::open(volume->undo_file).and_then([&](undo_image image) -> result<> {
        if (!image.is_complete() && !given.is_partial) {
            return fail("the discarded side is incomplete, because the engine has stopped "
                        "saving blocks",
                        volume->undo_file,
                        "--partial shows the saved blocks among the current ones; files there "
                        "may be damaged");
        }
        return image.use_disk(volume->backing_device, given.is_partial).and_then([&] {
            return given.mount.empty() ? snapshots::show_as_file(image, given.image)
                                       : snapshots::mount_file_system(image, given.mount);
        });
    });
}

} // namespace

int main(int argc, char** argv) {
    arguments given;
    CLI::App program("", "lockstep");
    program.require_subcommand(1);
    CLI::App& command = *program.add_subcommand(
        "divergence", "describes a split brain, and shows the data that its repair discarded");
    command.add_option("RESOURCE", given.resource, "its name")->required();
    command.add_option("--mount", given.mount,
                       "mounts the discarded file system read-only on this directory");
    command.add_option("--image", given.image, "shows the discarded volume as this read-only file")
        ->excludes("--mount");
    command.add_option("--volume", given.volume, "the volume to show (0)");
    command.add_flag("--partial", given.is_partial,
                     "shows current data for blocks that were not saved");
    CLI11_PARSE(program, argc, argv);
    const auto code = drbdsetup::engines{control::runtime_directory{}}
                          .of_resource(given.resource)
                          .and_then([](const auto& client) { return client->look(); })
                          .and_then([&given](const control::snapshot& state) {
                              return given.mount.empty() && given.image.empty()
                                         ? report(state, given)
                                         : show(state, given).map([] { return 0; });
                          });
    if (!code) {
        fmt::print(stderr, "lockstep: {}: {}\n", given.resource, code.error().text());
    }
    return code.value_or(1);
}
