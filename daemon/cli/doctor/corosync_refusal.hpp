// Why corosync does not start with its file, in its own words: it knows more reasons than we look
// for.
#pragma once

#include <string>
#include <string_view>

#include "daemon/cli/doctor/finding.hpp"
#include "daemon/cli/doctor/setup.hpp"

namespace lockstep::doctor {

// To be read behind the file: then `corosync -t` complains where it is heard, and logs nothing.
constexpr std::string_view complain_aloud =
    "\nlogging {\n to_stderr: yes\n to_logfile: no\n to_syslog: no\n}\n";

// The reason in what `corosync -t` has written to its standard error.
std::string refusal_in(std::string_view said);

// Says it, unless another finding already tells why corosync does not start.
void check_start(const setup& all, findings& into);

} // namespace lockstep::doctor
