#include "daemon/cli/lockstep_setup/transaction/action_table.hpp"

#include <algorithm>
#include <thread>

#include "agent/drbdadm/load.hpp"
#include "daemon/cli/lockstep_setup/actions/add_copy.hpp"
#include "daemon/cli/lockstep_setup/actions/added_service.hpp"
#include "daemon/cli/lockstep_setup/actions/device_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/disk_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/file_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/local_service.hpp"
#include "daemon/cli/lockstep_setup/actions/node_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/power_state.hpp"
#include "daemon/cli/lockstep_setup/actions/replica_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/actions/service_files.hpp"
#include "daemon/cli/lockstep_setup/actions/service_wait.hpp"
#include "daemon/cli/lockstep_setup/commands/freeze_command.hpp"
#include "daemon/cli/lockstep_setup/commands/rehearse_command.hpp"
#include "daemon/cli/lockstep_setup/commands/report_command.hpp"
#include "daemon/cli/lockstep_setup/commands/shutdown_command.hpp"
#include "daemon/cli/lockstep_setup/joining/admission.hpp"
#include "daemon/cli/lockstep_setup/joining/certificate_plan.hpp"
#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"
#include "daemon/cli/lockstep_setup/version_requests.hpp"
#include "daemon/cli/versions/version_store.hpp"

namespace lockstep::daemon {

namespace {

template <class... Actions>
struct table {
    static bool has(const std::string& name) { return ((name == Actions::name) || ...); }

    static result<nlohmann::json> run(const std::string& name, const nlohmann::json& arguments,
                                      auto& context) {
        result<nlohmann::json> done =
            fail("this node does not know the action " + name, {}, "upgrade it");
        ((name == Actions::name ? void(done = run_one<Actions>(arguments, context)) : void()), ...);
        return done;
    }

    template <class Action>
    static result<nlohmann::json> run_one(const nlohmann::json& arguments, auto& context) {
        return value_in<Action>(arguments).and_then([&context](const Action& it) {
            return it.run(context).map(
                [](const auto&... answer) { return nlohmann::json(answer...); });
        });
    }
};

using driver_actions =
    table<install_version, restore_version, edit_files, await_services, await_stop, change_record,
          stop_resources, release_resources, move_primary, remove_from_pacemaker, await_replicas,
          convert_metadata, become_mesh, grow_device, prepare_nodes, begin_replication,
          copy_in_early, copy_in_rest, release_copy, copy_back, await_added_service,
          load_into_pacemaker, copy_out_early, copy_out_rest, return_local_copy, reload_corosync,
          start_local_service, stop_local_service, await_restart, admit_node, await_node,
          certify_cluster, await_device, hide_local_files, run_recipe_command, await_remaining,
          check_earlier_copy>;
using node_actions =
    table<run_commands, put_files, unprepare_node, remove_service_files, enlarge_disks,
          create_metadata, drop_replica, add_bitmap_slots, grow_file_systems, mark_shutdown,
          power_off, discard_local_copy, switch_files, start_replica, install_device_keys,
          freeze_file_systems, thaw_file_systems, start_rehearsal>;
using node_queries =
    table<read_journal, read_node, read_disks, read_engine, read_service, read_files,
          read_certificates, read_report, read_free_space, survey_node, read_findings, try_files,
          try_device, read_power_state, read_rehearsals, try_enlargement>;

// A node that has just returned, or whose driver has died, may still be installing a version.
result<> await_chosen_version(const apply_here_options& how) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(120);
    for (; std::chrono::steady_clock::now() < deadline;
         std::this_thread::sleep_for(std::chrono::milliseconds(100))) {
        const apply::progress own = apply::version_store(how.files.state_directory).load_progress();
        if (const auto state = ask_for_places();
            state && state->id == own.id && own.reached == apply::progress::phase::adjusted) {
            return {};
        }
    }
    return fail("it has not installed the last version of the files", {}, "see lockstep status");
}

} // namespace

result<> run_in_driver(const change::action& what, driver& with) {
    return driver_actions::run(what.name, json_in(what.arguments), with).map([](const auto&) {});
}

std::string run_call_here(const node_call& what, const apply_here_options& how, bool only_queries) {
    if (!what.nodes.empty() && std::ranges::count(what.nodes, drbdadm::node_name()) == 0) {
        return json_text(node_reply{});
    }
    if (what.term != 0 && load_journal(how.files.state_directory).at.term > what.term) {
        return json_text(node_reply{.is_superseded = true});
    }
    const auto done = only_queries || node_queries::has(what.name)
                          ? node_queries::run(what.name, what.arguments, how)
                      : what.name == write_journal::name
                          ? table<write_journal>::run(what.name, what.arguments, how)
                          : await_chosen_version(how).and_then(
                                [&] { return node_actions::run(what.name, what.arguments, how); });
    return json_text(done ? node_reply{.answer = *done}
                          : node_reply{.problem = done.error().text()});
}

} // namespace lockstep::daemon
