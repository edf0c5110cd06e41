#include "daemon/cli/lockstep_setup/apply_here.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <iterator>
#include <span>
#include <sstream>

#include <fmt/format.h>

#include "agent/drbdadm/handlers.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/lint/agents.hpp"
#include "daemon/cli/lockstep_setup/apply_engines.hpp"
#include "daemon/cli/lockstep_setup/installed_version.hpp"
#include "daemon/cli/lockstep_setup/node_tasks.hpp"
#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"
#include "daemon/cli/lockstep_setup/transaction/supervisor.hpp"
#include "daemon/cli/lockstep_setup/version_check.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"
#include "daemon/cli/versions/installation.hpp"

namespace lockstep::daemon {

namespace {

apply::root_files roots_of(const apply_here_options& how) {
    return {how.files.drbd, how.files.lockstep};
}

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
        const auto call = value_in<node_call>(json_in(input));
        return call && call->action == node_call().action ? run_call_here(*call, how)
                                                          : run_task_here(input, how.files);
    }
    if (how.action == "lint") {
        return mistakes_text(input, how.files.lockstep);
    }
    if (how.action == "check" || how.action == "store") {
        return apply::decode_version(input).and_then([&](const apply::version& it) {
            return how.action == "check" ? findings_about(it, how)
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
        print_bytes(compare_with_installed(store, roots_of(how), how.files.state_directory));
        start_supervisor(how);
        return {};
    }
    if (how.action == "supervise") {
        supervise(how);
        return {};
    }
    return output_for_input(how, store).map(print_bytes);
}

} // namespace lockstep::daemon
