// A volume as it was before a split-brain repair, or at a snapshot: the undo file, laid over the
// backing disk.
#pragma once

#include <atomic>
#include <memory>
#include <unordered_map>
#include <vector>

#include "kernel/base/owned_fd.hpp"
#include "kernel/format/undo_file.hpp"

namespace lockstep::snapshots {

// Where the engines hold their claims.
std::string claims_directory();

class undo_image {
public:
    static result<undo_image> open(const std::string& undo_file);
    // With `allows_newer`, blocks that were not saved are read as they are now.
    result<> use_disk(const std::string& path, bool allows_newer);
    // Otherwise 1 GiB of writes can be kept, in memory.
    void keep_writes_in(owned_fd file, std::uint32_t room_mib);
    // It stays open for as long as a server of the image runs.
    void hold(owned_fd claim) { held_ = std::move(claim); }
    std::vector<int> descriptors() const;

    const format::undo_header& header() const { return header_; }
    std::uint64_t saved_blocks() const;
    // The engine still saves every block before it overwrites it.
    bool is_complete() const;
    // A read or a write has failed, here or in a server; or a server was killed.
    bool has_refused() const;
    // `channel` is the server's descriptor of /dev/fuse.
    void note_server(pid_t child, int channel);
    pid_t server() const { return server_; }
    // In between, a request that fails waits, so that the caller can kill the reader before it sees
    // the error. The caller must watch has_refused().
    void withhold_errors();
    void release_errors();

    // The range must lie within the device. A block that may have changed is an error.
    bool read(std::uint64_t offset, byte_span into);
    // Writes never reach the disk. A file system needs them to replay its journal.
    bool write(std::uint64_t offset, const_byte_span from);

private:
    // The server shares this memory.
    struct shared_flags {
        std::atomic<bool> has_refused = false;
        std::atomic<bool> withholds_errors = false;
    };

    bool refuse();
    void index_new_records();
    bool read_blocks(std::uint64_t first, byte_span into);
    bool write_block(std::uint64_t number, const_byte_span from);

    format::undo_header header_;
    owned_fd file_;
    owned_fd claim_;
    owned_fd disk_;
    bool allows_newer_ = false;
    std::uint64_t indexed_bytes_ = format::undo_header_bytes;
    std::unordered_map<std::uint64_t, std::uint64_t> offsets_; // in the file, by block
    owned_fd writes_;
    std::uint64_t written_blocks_max_ = std::uint64_t{1024} * format::undo_blocks_per_mib;
    std::unordered_map<std::uint64_t, std::uint64_t> written_; // offsets in `writes_`, by block
    std::shared_ptr<shared_flags> flags_;
    owned_fd held_;
    pid_t server_ = 0;
    int server_channel_ = -1;
    owned_fd channel_; // while it is open, the requests to a killed server wait
};

} // namespace lockstep::snapshots
