// `lockstep change`: shows the last change, or ends an unfinished one.
#pragma once

#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

namespace lockstep::daemon {

struct change_command_options {
    bool undoes = false;
    bool abandons = false;
    bool as_json = false;
};

result<> show_or_end_change(const change_command_options& how);

} // namespace lockstep::daemon
