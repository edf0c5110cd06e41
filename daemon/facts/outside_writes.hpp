// The files outside replicated storage to which services have written state. Pure.
//
// A file stays listed after it is closed, and over a restart of lockstepd. Only evidence removes
// it: it is gone or declared, or the writer's part of the service has been restarted.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "daemon/facts/service_members.hpp"

namespace lockstep::facts {

struct outside_write {
    std::string owner; // see facts::owner
    bool is_unit = false;
    start_time writer;
    std::string process;
    // The path leads to the file also outside the writer's mount namespace, so its absence there
    // means that the file is gone.
    bool is_visible = true;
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
    std::string text() const;

    // True: the file is new.
    bool note(const std::string& resource, const std::string& path, const outside_write& write);
    by_path& of(const std::string& resource) { return files_[resource]; }

private:
    std::map<std::string, by_path> files_;
};

} // namespace lockstep::facts
