// Carrying out DRBD 9's commands: most become one of 8.4 for the minor that they mean.
#include <algorithm>

#include <fmt/format.h>

#include "agent/drbdmeta/generation_text.hpp"
#include "agent/drbdsetup/change_commands.hpp"
#include "agent/drbdsetup/grammar_of_9.hpp"
#include "agent/drbdsetup/messages.hpp"
#include "agent/drbdsetup/query_commands.hpp"
#include "agent/drbdsetup/watch_commands.hpp"
#include "kernel/control/protocol/state_words.hpp"
#include "kernel/format/pair_superblock.hpp"

namespace lockstep::drbdsetup {

namespace {

using control::command;

int run_as(const session& now, const invocation& asked, int (*run)(const session&)) {
    return run({asked, now.nodes, now.terminal, now.program});
}

invocation for_minor(invocation asked, std::uint32_t minor) {
    asked.object_kind = on_minor;
    asked.minor = minor;
    return asked;
}

int start_numbered(const session& now) {
    invocation plain = now.asked;
    std::erase_if(plain.settings, [](const control::option_setting& each) {
        return options::find(options::section::resource, each.name) == nullptr;
    });
    const int code = run_as(now, plain, &run_new_resource);
    return code == exit_ok ? run_change(now) : code;
}

void tell_of_idle_options(const session& now) {
    for (const control::option_setting& each : now.asked.settings) {
        const options::option_row* row = options::find(options::object::resource, each.name);
        if (row != nullptr && row->effect == options::effect::meaningless_here &&
            each.value != row->default_text) {
            now.terminal.complain(fmt::format("{}: {} has no effect here: {}\n", now.asked.object,
                                              row->name, row->reason));
        }
    }
}

// The resource, with only the peer and the volume that are named.
result<control::snapshot> what_is_meant(const session& now) {
    const invocation& asked = now.asked;
    auto seen = now.nodes.of_resource(asked.object).and_then([](const client_pointer& engine) {
        return engine->look();
    });
    if (!seen) {
        return seen;
    }
    if (const auto* const named = seen->connection_to(asked.peer_node_id)) {
        seen->connections = std::vector{*named};
    } else if (asked.peer_node_id) {
        return fail("", "unknown connection", "drbdsetup show tells the node-id of the peer.",
                    code_invalid_request);
    }
    std::erase_if(seen->volumes, [&](const control::volume_snapshot& each) {
        return asked.row->request == command::outdate ? each.minor != asked.minor
                                                      : asked.volume && each.volume != asked.volume;
    });
    const bool is_role_change =
        asked.row->request == command::primary || asked.row->request == command::secondary;
    const bool needs_volume = asked.volume || (asked.row->request && !is_role_change &&
                                               control::needs_minor(*asked.row->request));
    if (seen->volumes.empty() && needs_volume) {
        return fail("", "unknown volume", "drbdsetup show prints those that exist.",
                    code_invalid_request);
    }
    return seen;
}

int wait_for_volumes(const session& now, const control::snapshot& meant) {
    const std::string_view verb = now.asked.row->name;
    for (const control::volume_snapshot& each : meant.volumes) {
        invocation one = for_minor(now.asked, each.minor);
        one.row = find_command(verb.substr(0, verb.rfind('-')));
        if (const int code = run_as(now, one, &run_wait); code != exit_ok) {
            return code;
        }
    }
    return exit_ok;
}

int print_generations(const session& now, const control::snapshot& meant) {
    const control::volume_snapshot& volume = meant.volumes.front();
    if (!volume.attached) {
        now.terminal.complain("Device has no disk\n");
        return 1;
    }
    const auto peer = now.asked.peer_node_id;
    format::superblock_v09 shown;
    shown.peers.at(*peer).bitmap_index = 0;
    format::put_pair(shown,
                     superblock_of(volume, meant.first_connection().peer_device(volume.volume)),
                     volume.disk.fencing != options::fencing::dont_care);
    now.terminal.print(now.asked.row->name == "get-gi"
                           ? drbdmeta::generation_line(shown, peer) + "\n"
                           : drbdmeta::generation_drawing(shown, peer));
    return exit_ok;
}

int run_query(const session& now, const control::snapshot& meant) {
    const std::string_view verb = now.asked.row->name;
    if (verb.starts_with("wait-")) {
        return wait_for_volumes(now, meant);
    }
    if (verb.ends_with("-gi")) {
        return print_generations(now, meant);
    }
    now.terminal.print(verb == "role" ? fmt::format("{}\n", state::name(meant.role))
                                      : fmt::format("{}\n", control::connection_word(
                                                                meant.first_connection().state)));
    return exit_ok;
}

} // namespace

int run_command_of_9(const session& now) {
    const std::optional<command> request = now.asked.row->request;
    tell_of_idle_options(now);
    if (request == command::set_node_id) {
        return start_numbered(now);
    }
    if (request > command::set_node_id || request == command::rename_resource) {
        return run_change(now); // the engine knows the numbers
    }
    const result<control::snapshot> meant = what_is_meant(now);
    if (!meant) {
        return now.refuse(meant.error());
    }
    if (!request) {
        return run_query(now, *meant);
    }
    if (request == command::disconnect && !meant->first_connection().has_net) {
        return exit_ok;
    }
    invocation passed = control::needs_minor(*request) && !meant->volumes.empty()
                            ? for_minor(now.asked, meant->volumes.front().minor)
                            : now.asked;
    if (!meant->is_mesh) {
        passed.peer_node_id.reset(); // an engine from before an upgrade would refuse it
    }
    return run_as(now, passed, &run_change);
}

} // namespace lockstep::drbdsetup
