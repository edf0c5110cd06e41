#include "daemon/handlers/this_node.hpp"

#include <syslog.h>
#include <unistd.h>

#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::handlers {

daemon::child_end this_node::run(const daemon::program& what) {
    return daemon::run_to_end(what).end;
}

result<> this_node::look(const std::string& resource, std::chrono::seconds limit) {
    daemon::request what;
    what.what = daemon::verb::look;
    what.resource = resource;
    const auto said = daemon::ask(what, limit);
    if (!said) {
        return tl::unexpected(said.error());
    }
    if (said->code != 0) {
        return fail(said->text);
    }
    return {};
}

error this_node::reset(reset_kind how) {
    return reset_this_node(how);
}

void this_node::log(bool alarming, const std::string& line) {
    ::syslog(LOG_DAEMON | (alarming ? LOG_ERR : LOG_NOTICE), "%s", line.c_str());
    if (::isatty(STDOUT_FILENO) != 0) {
        fmt::print("{}\n", line);
    }
}

} // namespace lockstep::handlers
