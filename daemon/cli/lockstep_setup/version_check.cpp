#include "daemon/cli/lockstep_setup/version_check.hpp"

#include <algorithm>
#include <filesystem>
#include <iterator>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/lockstep_setup/apply_engines.hpp"
#include "daemon/cli/lockstep_setup/apply_links.hpp"
#include "daemon/cli/lockstep_setup/apply_steps.hpp"
#include "daemon/cli/lockstep_setup/new_addresses.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/versions/installation.hpp"
#include "daemon/cli/versions/private_view.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/fencing/settings.hpp"
#include "daemon/handlers/rules.hpp"

namespace lockstep::daemon {

namespace {

constexpr std::size_t difference_bytes_max = std::size_t{32} << 10U;
constexpr std::size_t findings_of_a_kind_max = 100;

class version_check {
public:
    version_check(const apply_here_options& how, apply::version wanted)
        : how_(how), store_(how.files.state_directory), wanted_(std::move(wanted)) {}

    std::string run() {
        const link_findings links =
            check_changed_links(apply::installed_files(store_), wanted_.files, how_.files.lockstep);
        if (const auto tried = try_files(); !tried) {
            add("refusals", tried.error().text());
        } else if (const auto read =
                       drbdadm::read_as_handler(how_.files.drbd, drbdadm::node_name());
                   check_syntax(read) && check_resource_list(read)) {
            check_adjustments(read);
            add_link_findings(links);
            check_addresses(check_as_doctor());
        }
        return findings_.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
    }

    std::vector<std::string> new_errors(const std::string& added, std::set<std::string> known) {
        checked_files_.added_resource = added;
        known_errors_ = std::move(known);
        if (const auto tried = try_files(); !tried) {
            add("refusals", tried.error().text());
        } else if (check_syntax(drbdadm::read_as_handler(how_.files.drbd, drbdadm::node_name()))) {
            check_as_doctor();
        }
        return findings_.value(findings_.contains("refusals") ? "refusals" : "errors",
                               std::vector<std::string>());
    }

private:
    void add(const char* kind, const std::string& text) {
        if (nlohmann::json& list = findings_[kind]; list.size() < findings_of_a_kind_max) {
            list.push_back(without_secrets(text, wanted_.files));
        }
    }

    // From here on, this process and its children see the new files.
    result<> try_files() {
        const apply::file_set previous = apply::installed_files(store_);
        const auto edited = apply::local_edits(previous, wanted_.files);
        if (!edited) {
            return tl::unexpected(edited.error());
        }
        for (const std::string& path : *edited) {
            add("actions", fmt::format("{} would be replaced{}; a copy stays in {}", path,
                                       previous.empty() ? "" : ", although it has a local edit",
                                       store_.copies_directory(wanted_.number)));
        }
        std::set<std::string> paths;
        for (const apply::file_set* const files : {&previous, &std::as_const(wanted_.files)}) {
            std::ranges::transform(*files, std::inserter(paths, paths.end()),
                                   [](const auto& each) { return each.first; });
        }
        const apply::file_set before = files_at(paths);
        note_accepted_settings(previous.empty() ? before : previous);
        return apply::enter_private_view(paths)
            .and_then([&] { return apply::write_files(previous, wanted_.files, roots_); })
            .and_then([&] { return apply::collect(roots_); })
            .map([&](const apply::file_set& in_use) { describe(before, files_at(paths), in_use); });
    }

    // Before the first version, only the nodes without the edit can tell what is new.
    void note_accepted_settings(const apply::file_set& files) {
        std::error_code ignored; // the path is then used as it is
        const auto found =
            files.find(std::filesystem::absolute(how_.files.lockstep, ignored).lexically_normal());
        checked_files_.accepted_settings = found != files.end() ? found->second.content : "";
    }

    static apply::file_set files_at(const std::set<std::string>& paths) {
        apply::file_set all;
        for (const std::string& path : paths) {
            if (auto file = apply::read_stored_file(path).value_or(std::nullopt)) {
                all[path] = *std::move(file);
            }
        }
        return all;
    }

    void describe(const apply::file_set& before, const apply::file_set& after,
                  const apply::file_set& in_use) {
        std::string text = difference_text(before, after);
        if (text.size() > difference_bytes_max) {
            text.resize(text.rfind('\n', difference_bytes_max) + 1);
            text += "[the rest of the difference is not shown]\n";
        }
        findings_["difference"] = text;
        for (const auto& [path, file] : after) {
            if (const auto old = before.find(path);
                old != before.end() && old->second.mode != file.mode) {
                add("actions", fmt::format("the mode of {} would change from {:04o} to {:04o}",
                                           path, old->second.mode, file.mode));
            }
        }
        for (const auto& [path, file] : in_use) {
            if (!wanted_.files.contains(path)) {
                add("warnings", path + " is not part of this version, and stays on this node");
            }
        }
    }

    // No option overrides these: the daemon or the handlers could not use the files.
    bool check_syntax(const drbdadm::node_configuration& read) {
        for (const config::diagnostic& each : read.found.all()) {
            if (each.severity == config::severity::error) {
                add("refusals", each.text);
            }
        }
        if (const auto good =
                settings::read_document(how_.files.lockstep).and_then([&](const auto& text) {
                    return policies::read(text)
                        .and_then([&](const auto&) { return handlers::read_rules(text); })
                        .and_then([&](const auto&) {
                            return fencing::read_plan(text, how_.files.lockstep);
                        });
                });
            !good) {
            add("refusals", good.error().text());
        }
        for (const std::string& file : apply::links_files(how_.files.lockstep)) {
            if (const auto listed = run_to_end(
                    {{"drbdlinks", "-c", file, "list"}, {}, {}, std::chrono::seconds(30)});
                !listed.good()) {
                add("refusals",
                    listed.end.complaint.empty() ? listed.end.text() : listed.end.complaint);
            }
        }
        return !findings_.contains("refusals");
    }

    bool check_resource_list(const drbdadm::node_configuration& read) {
        for (const std::string& name : drbdadm::last_valid_copies::resources()) {
            if (drbdadm::may_be_up(name) && read.find(name) == nullptr) {
                add("refusals", fmt::format("resource {0} is up, but the new files lack it or this "
                                            "host: first run drbdsetup down {0} here",
                                            name));
            }
        }
        for (const auto& each : read.doc.resources) {
            if (!each->ignored && !drbdadm::may_be_up(each->name)) {
                add("warnings",
                    fmt::format("resource {0} is not up, and stays down; drbdadm up {0} "
                                "starts it",
                                each->name));
            }
        }
        return !findings_.contains("refusals");
    }

    // A shrink is among the refusals, so that a lockstep of 0.3.0 refuses it too.
    void check_adjustments(const drbdadm::node_configuration& read) {
        const engine_findings found = check_engines(how_, read);
        for (const auto& [kind, texts] : {std::pair{"actions", &found.actions},
                                          {"errors", &found.errors},
                                          {"refusals", &found.refusals}}) {
            for (const std::string& each : *texts) {
                add(kind, each);
            }
        }
        if (found.refusals.empty() && !found.shrinks.empty()) {
            findings_["refuses-only-shrinks"] = true;
        }
        for (const std::string& each : found.shrinks) {
            add("refusals", each);
        }
    }

    void add_link_findings(const link_findings& found) {
        for (const std::string& each : found.refusals) {
            add("refusals", each);
            findings_.erase("refuses-only-shrinks");
        }
        for (const std::string& each : found.errors) {
            add("errors", each);
        }
    }

    policies policies_of(const apply::file_set& files) const {
        return apply::policies_in(files, how_.files.lockstep).value_or(policies{});
    }

    doctor::setup check_as_doctor() {
        doctor::findings found;
        doctor::setup all = read_setup(drbdadm::node_name(), checked_files_, found);
        const policies before = policies_of(apply::installed_files(store_));
        all.accepts_no_failover = before.named().empty();
        doctor::examine(all, found);
        check_new_steps(before, policies_of(wanted_.files), all.drbd, all.host,
                        checked_files_.added_resource, found);
        for (const doctor::finding& each : found.all()) {
            const bool is_error =
                each.severity == doctor::severity::error && !known_errors_.contains(each.what.what);
            add(is_error ? "errors" : "warnings", each.what.text());
        }
        return all;
    }

    void check_addresses(const doctor::setup& all) {
        const address_survey addresses = survey_addresses(all);
        findings_["known-addresses"] = addresses.known;
        for (const auto& [address, why] : addresses.answered) {
            findings_["answered-addresses"][address] = why.text();
        }
    }

    const apply_here_options& how_;
    setup_files checked_files_ = how_.files;
    const apply::root_files roots_{how_.files.drbd, how_.files.lockstep};
    const apply::version_store store_;
    apply::version wanted_;
    std::set<std::string> known_errors_;
    nlohmann::json findings_ = nlohmann::json::object();
};

} // namespace

std::string findings_about(const apply::version& wanted, const apply_here_options& how) {
    return version_check(how, wanted).run();
}

std::set<std::string> present_findings(const apply_here_options& how) {
    doctor::findings found;
    doctor::examine(read_setup(drbdadm::node_name(), how.files, found), found);
    std::set<std::string> all;
    for (const doctor::finding& each : found.all()) {
        all.insert(each.what.what);
    }
    return all;
}

std::vector<std::string> errors_with(const apply::version& wanted, const std::string& added,
                                     std::set<std::string> known, const apply_here_options& how) {
    return version_check(how, wanted).new_errors(added, std::move(known));
}

} // namespace lockstep::daemon
