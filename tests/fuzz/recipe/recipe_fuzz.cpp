// Any bytes as a recipe, and as the lockstep.conf that gets its services.
#include <cstdint>
#include <cstdlib>

#include "daemon/cli/recipe/address_choice.hpp"
#include "daemon/cli/recipe/service_texts.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    static_cast<void>(recipe::parse_requirements(text, "f"));
    static_cast<void>(recipe::fill_in_command(text, "f", {{"a", "/b"}}));
    static_cast<void>(recipe::without_address_steps(text, "f", "heartbeat:a b=c"));
    static_cast<void>(
        recipe::without_address_steps("services {\naddress @address@;\n}", "f", text));
    const std::string filled = recipe::fill_in(text, "f", {{"a", "/b"}}).value_or(text);
    for (const std::string& each : {filled, filled + "\nservices { mount /a /b c; }"}) {
        if (const auto read = recipe::parse_recipe(each, "f", "a")) {
            static_cast<void>(recipe::crm_text(*read, "a", "b"));
            recipe::node_files(*read, "a", true);
        }
    }
    const auto plain = recipe::parse_recipe("services { mount /a /b c; }\n", "f", "a").value();
    if (const auto changed = recipe::with_statements(text, "g", "a", {plain.services_text, true});
        changed && !settings::parse_document(*changed, "g")) {
        std::abort();
    }
    return 0;
}
