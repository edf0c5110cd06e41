#include "daemon/cli/lockstep_setup/installed_version.hpp"

#include <algorithm>
#include <filesystem>
#include <set>
#include <span>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cli/lockstep_setup/transaction/session.hpp"

namespace lockstep::daemon {

using install_phase = apply::progress::phase;

static std::string some_paths(const std::vector<std::string>& paths) {
    constexpr std::size_t named_max = 3;
    return printable_line(fmt::format(
        "{}{}", fmt::join(std::span(paths).first(std::min(paths.size(), named_max)), ", "),
        paths.size() > named_max ? fmt::format(" and {} more", paths.size() - named_max) : ""));
}

result<std::string> install_version(const apply::version_store& store, std::uint64_t id,
                                    const apply::root_files& roots) {
    result<> done = apply::install(store, id, roots);
    const std::uint64_t number = store.load(id).value_or(apply::version{}).number;
    const auto edits = apply::saved_edits(store, number);
    const std::string replaced =
        edits.empty()
            ? ""
            : fmt::format("version {} has replaced local edits of {}; the copies are in {}", number,
                          some_paths(edits), store.copies_directory(number));
    if (!done && !edits.empty()) {
        done.error().what += "; " + replaced;
    }
    return done.map([&replaced] { return std::string(replaced); });
}

// A later version may be installed meanwhile, whose progress must stay.
result<std::string> complete_version(const apply::version_store& store, std::uint64_t id) {
    if (const apply::progress now = store.load_progress();
        now.id == id && now.reached == install_phase::written) {
        if (auto saved = store.save_progress({id, now.previous, install_phase::adjusted}); !saved) {
            return tl::unexpected(saved.error());
        }
    }
    const std::vector<apply::version> known = store.history(id);
    if (known.empty()) {
        return std::string();
    }
    store.prune(known.front());
    return known.size() < apply::versions_kept && known.back().parent != 0
               ? fmt::format("{:x}", known.back().parent)
               : "";
}

constexpr const char* manifest_directory = "/etc/lockstep/services";

// The resources to which `lockstep add` has given a service, and that were not retired since.
static std::set<std::string> resources_with_manifest() {
    std::set<std::string> all;
    std::error_code ignored; // the directory is created with the first manifest
    for (const auto& each : std::filesystem::directory_iterator(manifest_directory, ignored)) {
        all.insert(each.path().stem());
    }
    return all;
}

std::string compare_with_installed(const apply::version_store& store,
                                   const apply::root_files& roots,
                                   const std::string& state_directory) {
    const auto installed = store.load(store.load_progress().id).value_or(apply::version{});
    const auto present = apply::collect(roots).value_or(apply::file_set{});
    std::set<std::string> paths = {roots.settings, journal_file(state_directory),
                                   manifest_directory};
    for (const apply::file_set* const files : {&present, &installed.files}) {
        for (const auto& [path, file] : *files) {
            paths.insert({path, path.substr(0, path.rfind('/') + 1)});
        }
    }
    nlohmann::json found = {{"paths", paths}};
    const change::journal it = load_journal(state_directory);
    // While add or retire runs, a manifest may exist without its steps.
    if (!it.is_open() || it.command == "apply") {
        found["added"] = resources_with_manifest();
    }
    // A change that makes progress is no reason to notify anybody.
    if (!it.obstacle.empty()) {
        const error why = unfinished(it);
        found["text"] = cut_at_word(printable_line(why.what), 400);
        found["remedy"] = "See lockstep change: " + why.remedy;
    } else if (const auto differing = apply::differing_paths(present, installed.files);
               installed.id != 0 && !differing.empty() && !it.is_open()) {
        found["text"] = fmt::format("its files differ from version {}: {}", installed.number,
                                    some_paths(differing));
        found["remedy"] = fmt::format(
            "Run lockstep apply there to keep the change, or lockstep apply {} to undo it",
            installed.number);
    }
    return found.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

} // namespace lockstep::daemon
