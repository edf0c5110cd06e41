// The fence-peer handlers of this node's engines that wait for the arbiter's answer.
#pragma once

#include <map>
#include <string>

#include "daemon/resource/local_resources.hpp"
#include "daemon/supervision/engine_supervisor.hpp"

namespace lockstep::daemon {

class fence_peer_calls {
public:
    fence_peer_calls(node_situation& node, local_resources& resources)
        : node_(node), resources_(resources) {}

    void asked(client_number who, const request& what);
    void answer(const std::string& resource, client_number who, arbiter::fence_answer with);
    void left(client_number who);
    supervision::fence_calls of(const std::string& resource) const;

private:
    node_situation& node_;
    local_resources& resources_;
    std::map<client_number, std::string> waiting_; // with the resource
    std::map<std::string, std::uint32_t> void_answers_;
};

} // namespace lockstep::daemon
