#include "agent/drbdadm/fallback.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <initializer_list>

#include <fmt/format.h>

#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/drbdadm/last_valid.hpp"

namespace lockstep::drbdadm {

namespace {

bool is_command(const session& run, std::initializer_list<std::string_view> names) {
    return std::ranges::count(names, run.request.what->name) != 0;
}

bool reads_whole_file(const request& asked) {
    return asked.config_tests.empty() && asked.config_excludes.empty() && asked.config_file != "-";
}

bool is_for_cluster_manager() {
    return std::getenv(use_last_valid_variable) != nullptr;
}

// An administrator who applies the file must see it fail. A valid file that lacks the resource may
// have a misspelt host name, but a script may also be asking whether the resource exists.
bool may_fall_back(const session& run, bool is_loaded, bool has_errors) {
    if (is_command(run, {"adjust", "attach", "connect"})) {
        return is_for_cluster_manager();
    }
    if (is_command(run, {"down"})) {
        return !is_loaded; // otherwise it stops any resource by name
    }
    if (is_command(run, {"role", "cstate", "dstate", "status", "sh-dev", "sh-ll-dev", "sh-lr-of",
                         "sh-minor", "sh-resource", "sh-udev"})) {
        return has_errors || is_for_cluster_manager();
    }
    return run.request.what->action == action::handler ||
           is_command(run, {"primary", "secondary", "outdate", "disconnect", "detach", "suspend-io",
                            "resume-io"});
}

// Empty if the file has the target.
std::optional<std::string> missing_resource(const session& run, bool is_loaded) {
    const auto is_in_file = [&](const std::string& name) {
        return is_loaded && config::find_target(run.doc, name).owner != nullptr;
    };
    const std::string& target = run.request.names.front();
    std::string name = target.substr(0, target.find('/'));
    if (const char* const of_engine = std::getenv("LOCKSTEP_RESOURCE");
        of_engine != nullptr && run.request.what->action == action::handler) {
        name = of_engine;
    }
    if (is_in_file(name) || is_in_file(name.substr(0, name.find(':'))) ||
        (is_loaded && name == target && config::find_minor(run.doc, name).owner != nullptr)) {
        return std::nullopt;
    }
    if (name.starts_with("minor-")) {
        return last_valid_copies(run.node_name).owner_of(name).value_or(name);
    }
    return last_valid_copies::snapshot_of(name) ? name : name.substr(0, name.find(':'));
}

} // namespace

std::optional<config::file_snapshot> fallback_for(const session& run, const std::string& file,
                                                  bool is_loaded) {
    const request& asked = run.request;
    if (asked.names.size() != 1 || asked.all() || !reads_whole_file(asked) ||
        !may_fall_back(run, is_loaded, !is_loaded || !run.found.valid())) {
        return std::nullopt;
    }
    const auto name = missing_resource(run, is_loaded);
    if (!name ||
        !(asked.what->action == action::handler || is_for_cluster_manager() || may_be_up(*name))) {
        return std::nullopt;
    }
    auto saved = last_valid_copies::snapshot_of(*name);
    // The registry no longer names a file that was deleted.
    const bool means_any_file = asked.what->uses_registered_config && !asked.config_file;
    return saved && (means_any_file || saved->files.front().path == config::absolute_path(file))
               ? std::move(saved)
               : std::nullopt;
}

std::optional<std::string> section_of_renamed(const session& run) {
    const char* const resource = std::getenv("LOCKSTEP_RESOURCE");
    const char* const minor = std::getenv("DRBD_MINOR");
    if (run.request.what->action != action::handler || resource == nullptr || minor == nullptr ||
        run.request.names != std::vector<std::string>{resource} ||
        config::find_target(run.doc, resource).owner != nullptr) {
        return std::nullopt;
    }
    const config::resource* const owner =
        config::find_minor(run.doc, fmt::format("minor-{}", minor)).owner;
    return owner != nullptr ? std::optional(owner->name) : std::nullopt;
}

void save_if_applied(const session& run) {
    if (::geteuid() != 0 || run.dry() || !reads_whole_file(run.request) || !run.found.usable() ||
        !is_command(run, {"up", "adjust", "adjust-with-progress", "new-resource", "attach",
                          "connect", "sh-nop"})) {
        return;
    }
    const bool is_default_file = !run.request.config_file || run.config_path == "/etc/drbd.conf";
    result<> saved;
    if (run.request.what->needs_resource) {
        saved = save_last_valid(run.doc, is_default_file);
    } else if (const auto read = read_as_handler(run.config_path, run.node_name);
               read.found.usable()) {
        saved = save_last_valid(read.doc, is_default_file); // sh-nop has checked less
    }
    if (!saved) {
        fmt::print(stderr, "{}\n", saved.error().text());
    }
}

} // namespace lockstep::drbdadm
