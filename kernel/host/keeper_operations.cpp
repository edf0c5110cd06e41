#include "kernel/host/keeper_operations.hpp"

#include <errno.h> // program_invocation_name

namespace lockstep::host {

namespace {

// Stands in for a handler where none is to be run.
void nothing(keeper_job& job) {
    job.add_value("0");
    job.add_value("");
}

void outlive_shutdown_operation(keeper_job& /*unused*/) {
    outlive_shutdown();
}

constexpr keeper_operation operations[] = {
    {"open-disk", open_disk_operation},
    {"nothing", nothing, false, true},
    {"close-disk", close_disk_operation},
    {"discard-server", discard_server_operation},
    {"undo-server", undo_server_operation},
    {"rollback-server", rollback_server_operation},
    {"snapshot-server", rollback_server_operation},
    {"read-tls-files", read_tls_files_operation},
    {"run-helper", run_helper_operation, true},
    {"outlive-shutdown", outlive_shutdown_operation, false, true},
};

} // namespace

void outlive_shutdown() {
    program_invocation_name[0] = '@';
}

std::span<const keeper_operation> host_operations() {
    return operations;
}

} // namespace lockstep::host
