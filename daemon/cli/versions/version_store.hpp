// The versions of the configuration files in a daemon's state directory:
//
//   versions/ID        a version, proposed or chosen; ID is hexadecimal
//   versions/progress  "ID PREVIOUS-ID PHASE": how far this node has come with the chosen one
//   replaced/NUMBER/   copies of the local edits that the version with this number has replaced
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "daemon/config/version.hpp"

namespace lockstep::apply {

constexpr std::size_t versions_kept = 10;

struct progress {
    enum class phase : std::uint8_t {
        writing, // the files may be a mixture of both versions
        written,
        adjusted, // the engines have the new settings too
    };

    std::uint64_t id = 0; // 0: this node has never installed a version
    std::uint64_t previous = 0;
    phase reached = phase::adjusted;
};

class version_store {
public:
    explicit version_store(std::string state_directory) : root_(std::move(state_directory)) {}

    result<version> load(std::uint64_t id) const;
    result<> save(const version& what) const; // durable when it returns
    // That version and those before it, the newest first. It ends where this node lacks one.
    std::vector<version> history(std::uint64_t id) const;
    // Removes the versions that can no longer be chosen, except the history and the installed one.
    void prune(const version& chosen) const;

    // A missing or damaged file counts as that of a node without any version.
    progress load_progress() const;
    result<> save_progress(const progress& what) const;

    std::string copies_directory(std::uint64_t number) const;

private:
    std::string path_of(std::uint64_t id) const;

    std::string root_;
};

} // namespace lockstep::apply
