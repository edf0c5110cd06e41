#include "kernel/base/drbd_mode.hpp"

#include <unistd.h>

#include <cstdlib>

#include "kernel/base/text_file.hpp"

namespace lockstep {

static result<bool> mode_named(std::string text, const char* where) {
    text.erase(text.find_last_not_of(" \t\r\n") + 1);
    if (text != "8" && text != "9") {
        return fail("the DRBD mode is neither 8 nor 9", where, "set it to 8 or 9, or remove it");
    }
    return text == "9";
}

result<bool> is_drbd_9_mode() {
    if (const char* const given = std::getenv(drbd_mode_variable);
        given != nullptr && *given != '\0') {
        return mode_named(given, drbd_mode_variable);
    }
    if (::access(drbd_mode_file, F_OK) != 0) {
        return false;
    }
    return read_file_unchanged(drbd_mode_file).and_then([](const std::string& text) {
        return mode_named(std::string(without_byte_order_mark(text)), drbd_mode_file);
    });
}

} // namespace lockstep
