#include "kernel/format/undo_file.hpp"

#include <fmt/format.h>

#include "kernel/base/crc32c.hpp"

namespace lockstep::format {

constexpr std::uint64_t undo_magic = 0x4c53'554e'444f'0001;
constexpr std::size_t undo_checksum_at = undo_data_at + undo_block_bytes;
constexpr std::uint64_t undo_device_bytes_max = std::uint64_t{1} << 60U;

std::array<std::byte, undo_header_bytes> encode(const undo_header& value) {
    std::array<std::byte, undo_header_bytes> bytes{};
    byte_writer out(bytes);
    for (const std::uint64_t each : {undo_magic, value.id, value.device_bytes, value.unix_time}) {
        out.put(each);
    }
    return bytes;
}

result<undo_header> decode_undo_header(const_byte_span bytes) {
    byte_reader in(bytes);
    const auto magic = in.take<std::uint64_t>();
    const undo_header value{in.take<std::uint64_t>(), in.take<std::uint64_t>(),
                            in.take<std::uint64_t>()};
    if (!in.ok() || magic != undo_magic || value.device_bytes > undo_device_bytes_max) {
        return fail("this is not an undo file of version 1", {},
                    "remove it, or use the release that wrote it");
    }
    return value;
}

undo_record encode_undo_record(std::uint64_t block, const_byte_span data) {
    LOCKSTEP_CHECK(data.size() == undo_block_bytes);
    undo_record record{};
    byte_writer out(record);
    out.put(block);
    out.put_bytes(data);
    out.put(crc32c(std::span(record).first(undo_checksum_at)));
    return record;
}

std::optional<std::uint64_t> decode_undo_record(const undo_record& record) {
    if (load_big<std::uint32_t>(&record[undo_checksum_at]) !=
        crc32c(std::span(record).first(undo_checksum_at))) {
        return std::nullopt;
    }
    return load_big<std::uint64_t>(record.data());
}

std::string rollback_path(const std::string& undo_path, std::uint64_t id) {
    return fmt::format("{}.rollback-{:016x}", undo_path, id);
}

std::string snapshot_path(const std::string& undo_path, std::uint64_t id) {
    return fmt::format("{}.snapshot-{:016x}", undo_path, id);
}

std::string snapshot_claim(std::uint64_t id) {
    return fmt::format("snapshot-{:016x}", id);
}

std::string undo_claim(std::uint64_t id) {
    return fmt::format("undo-{:016x}", id);
}

} // namespace lockstep::format
