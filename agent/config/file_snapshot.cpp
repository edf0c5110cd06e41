// The format is a header line, the mode, the number of files, and for each file its statement,
// name, path and text. A number is a decimal line. A text is its length as a number, and its bytes.
#include "agent/config/file_snapshot.hpp"

#include <charconv>

#include <fmt/format.h>

namespace lockstep::config {

namespace {

constexpr std::string_view snapshot_header = "lockstep configuration snapshot 1\n";

bool take_number(std::string_view& rest, unsigned& value) {
    const auto [end, problem] = std::from_chars(rest.data(), rest.data() + rest.size(), value);
    rest.remove_prefix(static_cast<std::size_t>(end - rest.data()));
    if (problem != std::errc{} || !rest.starts_with('\n')) {
        return false;
    }
    rest.remove_prefix(1);
    return true;
}

bool take_text(std::string_view& rest, std::string& text) {
    unsigned length = 0;
    if (!take_number(rest, length) || length > rest.size()) {
        return false;
    }
    text = rest.substr(0, length);
    rest.remove_prefix(length);
    return true;
}

} // namespace

std::string encode_snapshot(const document& doc) {
    std::string out =
        fmt::format("{}{}\n{}\n", snapshot_header, doc.is_drbd_9_mode ? 9 : 8, doc.files.size());
    for (const auto& file : doc.files) {
        out += fmt::format("{}\n", file->statement);
        for (const std::string* text : {&file->name, &file->path, &file->text}) {
            out += fmt::format("{}\n{}", text->size(), *text);
        }
    }
    return out;
}

std::optional<file_snapshot> decode_snapshot(std::string_view bytes) {
    if (!bytes.starts_with(snapshot_header)) {
        return std::nullopt;
    }
    bytes.remove_prefix(snapshot_header.size());
    unsigned mode = 0;
    unsigned count = 0;
    if (!take_number(bytes, mode) || !take_number(bytes, count) || count == 0) {
        return std::nullopt;
    }
    file_snapshot out{mode == 9, {}};
    while (out.files.size() < count) {
        source_file& file = out.files.emplace_back();
        if (!take_number(bytes, file.statement) || !take_text(bytes, file.name) ||
            !take_text(bytes, file.path) || !take_text(bytes, file.text)) {
            return std::nullopt;
        }
    }
    return bytes.empty() ? std::optional(std::move(out)) : std::nullopt;
}

} // namespace lockstep::config
