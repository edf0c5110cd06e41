// JSON for a precompiled header. Nothing calls this function: it makes Clang instantiate the parser
// and the printer once, and not in each source that uses them.
#pragma once

#include <string>
#include <string_view>

#include <nlohmann/json.hpp>

namespace lockstep::precompiled {

inline std::string use_json(const std::string& text, std::string_view view) {
    using nlohmann::json;
    json value = {{"text", text}, {"number", 1}, {"flag", true}};
    value["text"] = json::parse(text, nullptr, false);
    value.push_back(json::parse(view, nullptr, false));
    return value.value("flag", true) ? value.dump() : value.value("text", text);
}

} // namespace lockstep::precompiled
