#include "agent/drbdmeta/state_file.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <string_view>

#include <fmt/format.h>

#include "agent/drbdmeta/console.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::drbdmeta {

namespace {

constexpr const char* state_directory = "/var/lib/drbd";
constexpr std::string_view before_number = "drbd-minor-";

std::string path_of(unsigned minor, const char* kind) {
    return fmt::format("{}/{}{}.{}", state_directory, before_number, minor, kind);
}

tl::unexpected<error> trouble(const char* action, const char* about, const std::string& path) {
    return stop(1,
                fmt::format("{} {} ({}) failed: {}\n", action, about, path, std::strerror(errno)));
}

} // namespace

state_file::state_file(unsigned minor, const char* kind, const char* about)
    : minor_(minor), kind_(kind), about_(about), path_(path_of(minor, kind)) {}

result<std::optional<std::string>> state_file::read() const {
    if (!std::ifstream(path_)) {
        if (errno == ENOENT) {
            return std::optional<std::string>();
        }
        return trouble("reading", about_, path_);
    }
    const auto text = read_file_unchanged(path_);
    if (!text) {
        return stop(20, text.error().what + "; remove it, and the next attach writes a new one\n");
    }
    return *text;
}

result<> state_file::write(const std::string& text) const {
    ::mkdir(state_directory, 0700);
    // A command and the engine may write the file at the same time.
    if (const auto done = replace_file(path_, text, {.mode = 0666, .has_several_writers = true});
        !done) {
        errno = done.error().code;
        return trouble("writing", about_, path_);
    }
    return {};
}

result<> state_file::remove() const {
    if (::unlink(path_.c_str()) != 0 && errno != ENOENT) {
        return trouble("deleting", about_, path_);
    }
    return {};
}

std::optional<unsigned>
state_file::other_minor_with(const std::function<bool(const std::string&)>& such_a_text) const {
    std::error_code unreadable;
    for (const auto& each : std::filesystem::directory_iterator(state_directory, unreadable)) {
        const std::string name = each.path().filename();
        unsigned other = 0;
        if (name.rfind(before_number, 0) != 0) {
            continue;
        }
        std::from_chars(name.data() + before_number.size(), name.data() + name.size(), other);
        const std::string path = path_of(other, kind_);
        if (other == minor_ || each.path().native() != path) {
            continue;
        }
        // Not by read(), which opens each file twice: a first attach looks at those of all minors.
        if (const auto text = read_file_unchanged(path); text && such_a_text(*text)) {
            return other;
        }
    }
    return {};
}

} // namespace lockstep::drbdmeta
