// Commands and files on the nodes.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "daemon/cli/lockstep_setup/apply_here.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

using command_words = std::vector<std::string>;

// It prints nothing. The error has what the program has said.
result<> run_quietly(const command_words& words);

struct run_commands {
    static constexpr const char* name = "run-commands";
    std::vector<command_words> commands{};

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(run_commands, commands)
};

struct node_file {
    static constexpr unsigned same_mode = 0; // as the file that it replaces

    std::string path{};
    blob content{};
    unsigned mode = 0600;

    LOCKSTEP_FIELDS(node_file, path, content, mode)
};

// It creates the missing directories.
result<> write_node_file(const node_file& file);

struct put_files {
    static constexpr const char* name = "put-files";
    std::map<std::string, std::vector<node_file>> files{}; // by node

    result<> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(put_files, files)
};

struct read_node {
    static constexpr const char* name = "read-node";
    struct answer {
        std::vector<std::string> addresses{};
        std::string address_near{}; // in the network of `near`; may be empty
        std::string port_problem{}; // why nothing can listen there at `port`
        bool has_systemd = false;
        bool is_marked_for_shutdown = false;
        blob corosync_conf{};

        LOCKSTEP_FIELDS(answer, addresses, address_near, port_problem, has_systemd,
                        is_marked_for_shutdown, corosync_conf)
    };
    std::string near{};
    std::uint16_t port = 0;

    result<answer> run(const apply_here_options& how) const;
    LOCKSTEP_FIELDS(read_node, near, port)
};

// It is in /run, so a boot removes it.
constexpr const char* shutdown_mark = "/run/lockstep-shutdown";

} // namespace lockstep::daemon
