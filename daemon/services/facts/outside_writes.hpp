// The files outside replicated storage to which services have written state. Pure.
//
// A file stays listed until it is gone or declared. A restart of the service, a move or a reboot
// is no evidence, because the acknowledged data are still in that file.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "daemon/services/facts/service_members.hpp"

namespace lockstep::facts {

struct outside_write {
    std::string owner; // see facts::owner
    bool is_unit = false;
    start_time writer;
    std::string process;
    // See file_evidence. Only then does the absence of the path mean that the file is gone.
    bool is_visible = true;
    // The writer was part of the running service. A unit's ExecStartPre is not, and what it writes
    // is written again at each start.
    bool is_confirmed = false;
};

// `oldest` has the start of the oldest process of each owner that has one. A unit without a
// process has not been restarted: a timer or a socket may run it again.
bool was_restarted(const outside_write& write, const std::map<std::string, start_time>& oldest);

class outside_writes {
public:
    using by_path = std::map<std::string, outside_write>;

    static constexpr std::size_t files_max = 256; // of one resource

    // From text(). It ignores any other text.
    explicit outside_writes(std::string_view stored);
    std::string text() const; // empty if no file is listed

    // True: the list has changed.
    bool note(const std::string& resource, const std::string& path, const outside_write& write);
    by_path& of(const std::string& resource) { return files_[resource]; }

private:
    std::map<std::string, by_path> files_;
};

} // namespace lockstep::facts
