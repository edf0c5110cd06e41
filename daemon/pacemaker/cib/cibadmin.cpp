#include "daemon/pacemaker/cib/cibadmin.hpp"

#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::cib {

namespace {

// "The update was older than the configuration": of Pacemaker 2, and of 1.1.
constexpr int old_data = 103;
constexpr int old_data_11 = 205;

daemon::finished_program cibadmin(std::vector<std::string> words, std::string input,
                                  std::chrono::seconds limit) {
    words.insert(words.begin(), "cibadmin");
    return daemon::run_to_end({std::move(words), std::move(input), {}, limit});
}

tl::unexpected<error> failure(const daemon::child_end& end, const std::string& what) {
    return fail(what + ": " + end.text(), "cibadmin", "does Pacemaker run here? crm_mon -1",
                end.exit_code.value_or(0));
}

} // namespace

result<configuration> query(std::chrono::seconds limit) {
    const auto done = cibadmin({"--query", "--local"}, {}, limit);
    if (!done.good()) {
        return failure(done.end, "Pacemaker's configuration can't be read");
    }
    return parse_configuration(done.output, "cibadmin --query");
}

result<patched> apply(const std::string& patch, std::chrono::seconds limit) {
    const auto done = cibadmin({"--patch", "--xml-pipe"}, patch, limit);
    if (done.good()) {
        return patched::done;
    }
    if (done.end.exit_code == old_data || done.end.exit_code == old_data_11) {
        return patched::outdated;
    }
    return failure(done.end, "Pacemaker's configuration can't be changed");
}

} // namespace lockstep::cib
