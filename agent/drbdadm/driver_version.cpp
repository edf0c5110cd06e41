#include "agent/drbdadm/driver_version.hpp"

#include <charconv>
#include <cstdlib>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/drbdadm/exit_code.hpp"
#include "kernel/base/drbd_mode.hpp"

namespace lockstep::drbdadm {

namespace {

constexpr unsigned largest_component = 255; // the code has a byte for each

std::optional<config::version_numbers> parse(std::string_view text) {
    config::version_numbers out{};
    for (std::size_t field = 0; field < out.size(); ++field) {
        const char* const end = text.data() + text.size();
        const auto [rest, failed] = std::from_chars(text.data(), end, out[field]);
        const bool last = field + 1 == out.size();
        if (failed != std::errc{} || out[field] > largest_component ||
            (last ? rest != end : rest == end || *rest != '.')) {
            return std::nullopt;
        }
        text.remove_prefix(static_cast<std::size_t>(rest - text.data()) + (last ? 0 : 1));
    }
    return out;
}

result<config::version_numbers> version_from(const char* variable, config::version_numbers of_9) {
    const char* pretended = ::getenv(variable);
    if (pretended == nullptr || *pretended == '\0') {
        return is_drbd_9_mode()
            .map([of_9](bool is_9) { return is_9 ? of_9 : config::compatible_version; })
            .map_error([](error why) {
                why.code = exit_usage;
                return why;
            });
    }
    if (const auto version = parse(pretended)) {
        return *version;
    }
    return fail(fmt::format("{}: '{}' is no version", variable, pretended), {},
                "set it to three numbers, like 8.4.11, or unset it", exit_usage);
}

} // namespace

result<config::version_numbers> driver_version() {
    return version_from("DRBD_DRIVER_VERSION_OVERRIDE", {9, 1, 7});
}

result<config::version_numbers> tools_version() {
    return version_from("DRBD_UTILS_VERSION_OVERRIDE", {9, 29, 0});
}

std::string version_text(const config::version_numbers& version) {
    return fmt::format("{}", fmt::join(version, "."));
}

std::string version_code(const config::version_numbers& version) {
    return fmt::format("0x{:02x}{:02x}{:02x}", version[0], version[1], version[2]);
}

bool is_8_3(const config::version_numbers& version) {
    return version[0] == 8 && version[1] <= 3;
}

} // namespace lockstep::drbdadm
