#include "daemon/config/version.hpp"

#include <filesystem>
#include <span>

#include <fmt/format.h>

#include "kernel/base/bytes.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::apply {

namespace {

constexpr std::string_view version_head = "LSCV\1";
constexpr std::string_view message_head = "LSCF";
constexpr std::uint32_t permission_bits = 0777;

template <class Integer>
void put_number(std::string& to, Integer value) {
    to.resize(to.size() + sizeof value);
    store_big(reinterpret_cast<std::byte*>(to.data() + to.size() - sizeof value), value);
}

void put_text(std::string& to, const std::string& text) {
    put_number(to, static_cast<std::uint32_t>(text.size()));
    to += text;
}

std::string text_in(const_byte_span bytes) {
    return bytes.empty() ? std::string()
                         : std::string(reinterpret_cast<const char*>(bytes.data()), bytes.size());
}

std::string take_text(byte_reader& from) {
    return text_in(from.take_bytes(from.take<std::uint32_t>()));
}

std::uint32_t checksum_of(std::string_view bytes) {
    return crc32c(std::as_bytes(std::span(bytes)));
}

bool is_plain_path(const std::string& path) {
    return path.starts_with('/') && !path.ends_with('/') && path.find('\0') == std::string::npos &&
           std::filesystem::path(path).lexically_normal().native() == path;
}

} // namespace

std::string encode(const version& what) {
    std::string bytes(version_head);
    for (const std::uint64_t each : {what.number, what.id, what.parent, what.time}) {
        put_number(bytes, each);
    }
    put_text(bytes, what.node);
    put_number(bytes, static_cast<std::uint32_t>(what.files.size()));
    for (const auto& [path, file] : what.files) {
        put_text(bytes, path);
        put_number(bytes, file.mode);
        put_text(bytes, file.content);
    }
    put_number(bytes, checksum_of(bytes));
    return bytes;
}

result<version> decode_version(std::string_view bytes) {
    if (bytes.size() > version_bytes_max) {
        return fail(fmt::format("the files have {} KiB, and the limit is {} KiB",
                                bytes.size() >> 10U, version_bytes_max >> 10U),
                    {}, "shorten them, or distribute them with another tool");
    }
    if (!bytes.starts_with(version_head)) {
        return fail("this is no configuration version of a known format");
    }
    byte_reader from(std::as_bytes(std::span(bytes.substr(version_head.size()))));
    version made;
    for (std::uint64_t* const each : {&made.number, &made.id, &made.parent, &made.time}) {
        *each = from.take<std::uint64_t>();
    }
    made.node = take_text(from);
    bool is_valid = made.number != 0 && made.id != 0;
    for (auto left = from.take<std::uint32_t>(); left > 0 && from.ok() && is_valid; --left) {
        const std::string path = take_text(from);
        stored_file& file = made.files[path];
        file.mode = from.take<std::uint32_t>();
        file.content = take_text(from);
        is_valid = is_plain_path(path) && file.mode <= permission_bits;
    }
    const auto checksum = from.take<std::uint32_t>();
    if (!is_valid || !from.ok() || from.remaining() != 0 ||
        checksum != checksum_of(bytes.substr(0, bytes.size() - sizeof checksum))) {
        return fail("the configuration version is damaged");
    }
    return made;
}

result<daemon::policies> policies_in(const file_set& files, const std::string& settings_file) {
    std::error_code ignored; // the path is then used as it is
    const auto file =
        files.find(std::filesystem::absolute(settings_file, ignored).lexically_normal());
    return settings::parse_document(file != files.end() ? file->second.content : "", settings_file)
        .and_then(daemon::policies::read);
}

bool is_message(std::string_view bytes) {
    return bytes.starts_with(message_head);
}

std::string encode(const message& what) {
    std::string bytes(message_head);
    put_number(bytes, static_cast<std::uint8_t>(what.what));
    put_number(bytes, what.id);
    return bytes + what.payload;
}

result<message> decode_message(std::string_view bytes) {
    byte_reader from(std::as_bytes(std::span(bytes)));
    from.take_bytes(message_head.size());
    message made;
    made.what = static_cast<message::kind>(from.take<std::uint8_t>());
    made.id = from.take<std::uint64_t>();
    if (!is_message(bytes) || !from.ok() || made.what > message::kind::outcome ||
        from.remaining() > version_bytes_max) {
        return fail("this version does not know that message about the configuration files");
    }
    made.payload = text_in(from.rest());
    return made;
}

} // namespace lockstep::apply
