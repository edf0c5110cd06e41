#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"

#include <charconv>

namespace lockstep::daemon {

void to_json(nlohmann::json& into, const blob& what) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string text;
    for (const unsigned char each : what.bytes) {
        text += digits[each >> 4U];
        text += digits[each & 15U];
    }
    into = std::move(text);
}

void from_json(const nlohmann::json& from, blob& into) {
    const auto& text = from.get_ref<const std::string&>();
    into.bytes.clear();
    for (std::size_t at = 0; at + 1 < text.size(); at += 2) {
        unsigned char value = 0;
        std::from_chars(&text[at], &text[at + 2], value, 16);
        into.bytes += static_cast<char>(value);
    }
}

std::string json_text(const nlohmann::json& what) {
    return what.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

nlohmann::json json_in(const std::string& text) {
    constexpr int depth_max = 32;
    bool is_too_deep = false;
    auto made = nlohmann::json::parse(
        text,
        [&is_too_deep](int depth, auto, const auto&) {
            return !(is_too_deep |= depth > depth_max);
        },
        false);
    return is_too_deep ? nlohmann::json(nlohmann::json::value_t::discarded) : std::move(made);
}

} // namespace lockstep::daemon
