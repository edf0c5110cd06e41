// Runs podman or Docker, and their compose, for the project in one directory.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/services/containers/container.hpp"

namespace lockstep::containers {

using words = std::vector<std::string>;

struct inventory {
    std::vector<container> own; // compose has created them from the project's directory
    std::vector<container> others;
};

// How compose is called for the project. All that is empty is left to compose.
struct invocation {
    std::string name{};
    words files{};
    words environment_files{};

    static invocation of(const container& any);
};

// What compose makes of the project's files.
struct definition {
    std::set<std::string> services;
    std::string text; // it has the whole path of each mount; empty if this compose prints none
    std::set<std::string> read_files{};
};

// podman-compose exits with 0 although it could not create a container.
struct creation {
    inventory found;
    std::string complaint;

    // The containers of these services. It fails if one has none.
    result<inventory> of(const definition& wanted) const;
};

class engine {
public:
    engine(std::string program, std::string project)
        : program_(std::move(program)), project_(std::move(project)) {}

    const std::string& program() const { return program_; }
    const std::string& project() const { return project_; }
    bool is_podman() const { return program_ == "podman"; }

    // Both return the standard output.
    result<std::string> run(words arguments) const;
    result<std::string> compose(const invocation& how, const words& arguments) const;

    result<inventory> list() const;
    // `kind` is "network" or "volume".
    result<std::set<std::string>> created_for(const std::string& name, const char* kind) const;
    result<definition> read_definition(const invocation& how) const;
    // Both keep the containers that exist. The second fails if a service has none afterwards.
    result<creation> try_to_create(const invocation& how) const;
    result<inventory> create(const invocation& how) const;
    // For commands such as {"stop"}; without containers it does nothing.
    result<> run_for(words command, const std::vector<container>& all) const;
    // Docker would start them at boot. podman cannot change the policy; see project_service.
    result<> turn_restarts_off(const std::vector<container>& all) const;
    // Their volumes stay, except anonymous ones that are empty.
    result<> remove(const std::vector<container>& all) const;

private:
    daemon::program compose_program(const invocation& how, const words& arguments) const;
    result<std::vector<container>> inspect_all() const;

    std::string program_;
    std::string project_;
};

daemon::program with_errors_as_output(daemon::program what);

template <class Test>
std::vector<container> those(std::vector<container> all, const Test& test) {
    std::erase_if(all, [&test](const container& each) { return !std::invoke(test, each); });
    return all;
}

} // namespace lockstep::containers
