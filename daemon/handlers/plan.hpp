// What is to be done when a handler is called. Pure.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "daemon/handlers/occasion.hpp"
#include "daemon/handlers/rules.hpp"

namespace lockstep::handlers {

struct plan {
    std::vector<std::string> require;           // each must succeed, or the engine is refused
    std::vector<step> then;                     // one after the other, up to one that fails
    std::vector<step> otherwise;                // if one has failed
    std::vector<addressee> notify;              // besides the log
    std::chrono::seconds limit = limit_default; // for each program

    friend bool operator==(const plan&, const plan&) = default;
};

plan decide(const occasion& what, const rules& by);
// While lockstep.conf can't be read: nobody knows what it forbids, so people are told, and that is
// all.
plan with_unknown_rules();

// The call of drbdadm for a step; empty: drbdadm does not carry it out.
std::vector<std::string> command_of(const step& what, const occasion& at);

// The plan in words, a line each.
std::string text_of(const plan& what, const occasion& at);
// What a handler does where nothing is configured, in a sentence.
std::string default_of(const handler_entry& entry);

} // namespace lockstep::handlers
