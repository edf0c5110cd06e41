// The JSON form of what the nodes send each other, and of the arguments of actions.
#pragma once

#include <string>

#include <nlohmann/json.hpp>

#include "kernel/base/error.hpp"

// A missing field keeps its default, so that releases can add fields.
#define LOCKSTEP_FIELDS(...) NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(__VA_ARGS__)

namespace lockstep::daemon {

// Bytes that need not be UTF-8. They are hexadecimal in JSON.
struct blob {
    std::string bytes{};

    bool operator==(const blob&) const = default;
};

void to_json(nlohmann::json& into, const blob& what);
void from_json(const nlohmann::json& from, blob& into);

std::string json_text(const nlohmann::json& what);
// A discarded value if it is no JSON, or is nested deeper than any of ours.
nlohmann::json json_in(const std::string& text);

template <class Value>
result<Value> value_in(const nlohmann::json& from) {
    try {
        if (!from.is_discarded()) {
            return from.get<Value>();
        }
    } catch (const nlohmann::json::exception&) { // its text may quote a secret
    }
    return fail("another node has sent what this one does not understand", {},
                "install the same version of Lockstep on all nodes");
}

} // namespace lockstep::daemon
