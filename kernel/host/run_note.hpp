// A text of a resource that outlives its engine, and is gone when the machine is started anew: a
// file in the runtime directory.
#pragma once

#include <string>
#include <utility>

namespace lockstep::host {

class run_note {
public:
    explicit run_note(std::string path) : path_(std::move(path)) {}

    // Empty: there is none any more. One that can't be written is none.
    void keep(const std::string& text) const;
    std::string read() const;
    void move_to(std::string path);
    const std::string& path() const { return path_; }

private:
    std::string path_;
};

} // namespace lockstep::host
