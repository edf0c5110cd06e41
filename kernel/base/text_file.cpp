#include "kernel/base/text_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <utility>

#include "kernel/base/owned_fd.hpp"

namespace lockstep {

namespace {

constexpr std::string_view utf8_mark = "\xef\xbb\xbf";

bool is_utf16(std::string_view text) {
    return text.starts_with("\xff\xfe") || text.starts_with("\xfe\xff");
}

} // namespace

std::string_view without_byte_order_mark(std::string_view text) {
    return text.starts_with(utf8_mark) ? text.substr(utf8_mark.size()) : text;
}

static result<std::string> read_bytes(int descriptor, const std::string& name) {
    std::string text;
    std::array<char, 16384> part = {};
    for (;;) {
        const ssize_t got = ::read(descriptor, part.data(), part.size());
        if (got == 0) {
            break;
        }
        if (got < 0 && errno == EINTR) {
            continue;
        }
        if (got < 0) {
            return fail_errno(errno, "Can not read '" + name + "'");
        }
        text.append(part.data(), static_cast<std::size_t>(got));
        if (text.size() > text_file_bytes_max) {
            return fail("'" + name + "' is larger than 16 MiB: no configuration");
        }
    }
    return text;
}

result<std::string> read_file_unchanged(const std::string& path) {
    const owned_fd file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
    auto bytes =
        file.valid() ? read_bytes(file.get(), path) : fail_errno(errno, "cannot be opened", path);
    if (!bytes) {
        bytes.error().remedy = "check the path";
    }
    return bytes;
}

result<std::string> read_text(int descriptor, const std::string& name) {
    auto bytes = read_bytes(descriptor, name);
    return bytes ? plain_text(*std::move(bytes), name) : bytes;
}

result<std::string> plain_text(std::string text, const std::string& name) {
    if (is_utf16(text)) {
        return fail("'" + name + "' is written in UTF-16", {},
                    "save it as UTF-8, or: iconv -f UTF-16 -t UTF-8 " + name);
    }
    if (text.starts_with(utf8_mark)) {
        text.erase(0, utf8_mark.size());
    }
    // Lines that end in a carriage return alone would be one line, and a comment at its begin all.
    if (text.find('\n') == std::string::npos) {
        std::replace(text.begin(), text.end(), '\r', '\n');
    }
    return text;
}

} // namespace lockstep
