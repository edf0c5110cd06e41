// A resource with its control plane. It starts as a pair, and may become a mesh until its engine
// ends. Only the files beside this one, and those in commands/, know both planes.
#pragma once

#include <memory>

#include "kernel/replica/machinery/machinery.hpp"

namespace lockstep::replica {

class pair_control;
namespace mesh {
class plane;
}

class assembly final : public machinery {
public:
    assembly(std::string name, ports& out, memory_pools memory,
             const options::resource_options& given, std::uint32_t lease_ms);
    ~assembly();

    // Each event ends with this call, which runs what the event has put off.
    void settle();
    // The connection of the pair is closed for that.
    outcome become_mesh();

    // Null in a mesh.
    pair_control* pair() const { return mesh_ == nullptr ? pair_.get() : nullptr; }
    // Null in a pair.
    mesh::plane* mesh() const { return mesh_.get(); }

private:
    void release_pair();

    // The pair outlives the change to a mesh until the handlers and stores that it began have
    // ended.
    std::unique_ptr<pair_control> pair_;
    std::unique_ptr<mesh::plane> mesh_;
    std::uint64_t first_handler_of_mesh_ = 0;
    bool is_settling_ = false;
};

inline assembly& assembly_of(const peer& one) {
    return static_cast<assembly&>(one.all);
}

} // namespace lockstep::replica
