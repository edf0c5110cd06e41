// For those who look at all engines again and again. Connections are kept, all engines are asked
// before the first is waited for, and an answer that is as the one before is not decoded.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "agent/drbdsetup/engines.hpp"

namespace lockstep::drbdsetup {

class engine_watch {
public:
    explicit engine_watch(control::runtime_directory where) : where_(std::move(where)) {}

    // Replaces both, sorted by name. An engine that does not answer costs two seconds once, and
    // nothing while it stays silent.
    void look(std::vector<control::snapshot>& resources, std::vector<std::string>& silent);

private:
    struct watched {
        client_pointer client;
        bool greeted = false;
        bool owes_answer = false;
        std::string line; // its last answer
        control::snapshot state;
    };

    result<> ask(const std::string& name, watched& engine) const;
    static result<> hear(watched& engine, std::int64_t deadline_ms);

    control::runtime_directory where_;
    std::map<std::string, watched> all_;
};

} // namespace lockstep::drbdsetup
