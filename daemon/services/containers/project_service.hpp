// Runs the project of a resource, for the unit lockstep-compose@.service and its check.
//
// Each start creates the containers anew, because the project may have changed on another node. A
// container that holds the only copy of some data is never removed; it starts again as it is.
#pragma once

#include "daemon/services/containers/project_files.hpp"
#include "daemon/services/containers/volume_store.hpp"

namespace lockstep::containers {

class project_service {
public:
    explicit project_service(project_settings settings)
        : settings_(std::move(settings)), engine_(settings_.engine, settings_.project),
          store_(settings_.directory) {}

    // It returns once each container runs and the published ports answer.
    result<> start() const;
    result<> stop() const;
    // Leaves nothing that uses the resource, or that an engine would start at boot.
    result<> kill() const;
    result<> check() const;
    // For the boot of a node that has lost power, before podman starts its containers.
    result<> clear_away() const;

private:
    result<> remove_replaceable(const std::vector<container>& all) const;
    result<creation> prepare(const inventory& found, const project_notes& notes) const;
    result<duties> note_start(const creation& made, project_notes notes) const;
    invocation invocation_with(const project_notes& notes) const {
        return {settings_.name, notes.files, notes.environment_files};
    }
    result<health> look(duties& expected) const;
    result<> await_health(duties& expected) const;

    const project_settings settings_;
    const engine engine_;
    const volume_store store_;
};

} // namespace lockstep::containers
