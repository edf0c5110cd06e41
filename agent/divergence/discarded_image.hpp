// A volume as it was before a split-brain repair: the undo file, laid over the backing disk.
#pragma once

#include <unordered_map>

#include "kernel/base/owned_fd.hpp"
#include "kernel/format/undo_file.hpp"

namespace lockstep::divergence {

class discarded_image {
public:
    static result<discarded_image> open(const std::string& undo_file,
                                        const std::string& claims_directory);
    // With `allows_newer`, blocks that were not saved are read as they are now.
    result<> use_disk(const std::string& path, bool allows_newer);

    const format::undo_header& header() const { return header_; }
    std::uint64_t saved_blocks() const;
    // The engine still saves every block before it overwrites it.
    bool is_complete() const;

    // The range must lie within the device. A block that may have changed is an error.
    bool read(std::uint64_t offset, byte_span into);
    // Writes stay in memory. A file system needs them to replay its journal.
    bool write(std::uint64_t offset, const_byte_span from);

private:
    using block = std::array<std::byte, format::undo_block_bytes>;

    void index_new_records();
    bool read_blocks(std::uint64_t first, byte_span into);

    format::undo_header header_;
    owned_fd file_;
    owned_fd claim_;
    owned_fd disk_;
    bool allows_newer_ = false;
    std::uint64_t indexed_bytes_ = format::undo_header_bytes;
    std::unordered_map<std::uint64_t, std::uint64_t> offsets_; // in the file, by block
    std::unordered_map<std::uint64_t, block> written_;
};

} // namespace lockstep::divergence
