#include "daemon/cli/lockstep_setup/apply_here.hpp"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <iterator>
#include <set>
#include <span>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/drbdadm/handlers.hpp"
#include "agent/drbdadm/last_valid.hpp"
#include "agent/drbdadm/load.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/doctor/checks.hpp"
#include "daemon/cli/lint/agents.hpp"
#include "daemon/cli/lockstep_setup/apply_engines.hpp"
#include "daemon/cli/lockstep_setup/apply_steps.hpp"
#include "daemon/cli/lockstep_setup/installed_version.hpp"
#include "daemon/cli/lockstep_setup/new_addresses.hpp"
#include "daemon/cli/lockstep_setup/node_tasks.hpp"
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

apply::root_files roots_of(const apply_here_options& how) {
    return {how.files.drbd, how.files.lockstep};
}

class version_check {
public:
    version_check(const apply_here_options& how, apply::version wanted)
        : how_(how), store_(how.files.state_directory), wanted_(std::move(wanted)) {}

    std::string run() {
        if (const auto tried = try_files(); !tried) {
            add("refusals", tried.error().text());
        } else if (const auto read =
                       drbdadm::read_as_handler(how_.files.drbd, drbdadm::node_name());
                   check_syntax(read)) {
            check_adjustments(read);
            check_as_doctor();
        }
        return findings_.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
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
            .and_then([&] { return apply::write_files(previous, wanted_.files, roots_of(how_)); })
            .and_then([&] { return apply::collect(roots_of(how_)); })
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
        if (findings_.contains("refusals")) {
            return false;
        }
        check_resource_list(read);
        return !findings_.contains("refusals");
    }

    void check_resource_list(const drbdadm::node_configuration& read) {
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

    policies policies_of(const apply::file_set& files) const {
        return apply::policies_in(files, how_.files.lockstep).value_or(policies{});
    }

    void check_as_doctor() {
        doctor::findings found;
        const doctor::setup all = read_setup(drbdadm::node_name(), checked_files_, found);
        doctor::examine(all, found);
        check_new_steps(policies_of(apply::installed_files(store_)), policies_of(wanted_.files),
                        all.drbd, all.host, found);
        for (const doctor::finding& each : found.all()) {
            add(each.severity == doctor::severity::error ? "errors" : "warnings", each.what.text());
        }
        const address_survey addresses = survey_addresses(all);
        findings_["known-addresses"] = addresses.known;
        for (const auto& [address, why] : addresses.answered) {
            findings_["answered-addresses"][address] = why.text();
        }
    }

    const apply_here_options& how_;
    setup_files checked_files_ = how_.files;
    const apply::version_store store_;
    apply::version wanted_;
    nlohmann::json findings_ = nlohmann::json::object();
};

// The daemon's fencer compares the options of its own agents.
std::string mistakes_text(const std::string& input, const std::string& file) {
    constexpr std::size_t listed_max = 20;
    std::istringstream lines(input);
    lint::surroundings around{.has_sendmail = drbdadm::can_be_run("sendmail")};
    for (std::string node; std::getline(lines, node) && !node.empty();) {
        around.nodes.push_back(node);
    }
    const std::string text(std::istreambuf_iterator<char>(lines), {});
    if (const auto document = settings::parse_document(text, file)) {
        lint::ask_resource_agents(*document, around);
    }
    const auto all = lint::find_mistakes(text, file, around);
    if (all.empty()) {
        return {};
    }
    std::string printed = printable_line(
        fmt::format("{}: {}{}", all.front().what.where, all.front().what.what,
                    all.size() > 1 ? fmt::format(" (and {} more)", all.size() - 1) : ""));
    for (const lint::mistake& each : std::span(all).first(std::min(all.size(), listed_max))) {
        printed += "\n" + printable_line(each.what.text());
    }
    return printed + "\n";
}

result<std::string> output_for_input(const apply_here_options& how,
                                     const apply::version_store& store) {
    const std::string input(std::istreambuf_iterator<char>(std::cin), {});
    if (how.action == "task") {
        return run_task_here(input, how.files);
    }
    if (how.action == "lint") {
        return mistakes_text(input, how.files.lockstep);
    }
    if (how.action == "check" || how.action == "store") {
        return apply::decode_version(input).and_then([&](const apply::version& it) {
            return how.action == "check" ? version_check(how, it).run()
                                         : store.save(it).map([] { return std::string(); });
        });
    }
    const std::uint64_t id = std::strtoull(input.c_str(), nullptr, 16);
    if (id == 0) {
        return fail("the id of a version is missing");
    }
    if (how.action == "load") {
        return store.load(id).map([](const apply::version& it) { return apply::encode(it); });
    }
    return how.action == "install" ? install_version(store, id, roots_of(how))
                                   : complete_version(store, id);
}

void print_bytes(const std::string& bytes) {
    std::fwrite(bytes.data(), 1, bytes.size(), stdout);
}

} // namespace

result<> apply_here(const apply_here_options& how) {
    const apply::version_store store(how.files.state_directory);
    if (how.action == "finish") {
        return apply::finish_installation(store, roots_of(how));
    }
    if (how.action == "adjust") {
        return adjust_engines(how).map_error([&store](error why) {
            why.what = without_secrets(why.what, apply::installed_files(store));
            return why;
        });
    }
    if (how.action == "reconnect") {
        reconnect_engines();
        return {};
    }
    if (how.action == "compare") {
        print_bytes(compare_with_installed(store, roots_of(how)));
        return {};
    }
    return output_for_input(how, store).map(print_bytes);
}

} // namespace lockstep::daemon
