// Attach, detach, and what becomes of a disk that fails.
//
//   on-io-error            data error                            metadata error
//   pass_on                Inconsistent, the block's bit set     Failed -> Diskless
//   call-local-io-error    handler local-io-error, Failed -> Diskless
//   detach                 Failed -> Diskless
//
// A disk that does not answer within disk-timeout is dropped whatever on-io-error says, as `detach
// --force` does: what it has under way is answered as failed at once, and keeps its memory until
// the device gives it back.
//
// In each case the request is tried on the peer; only without one the error goes up.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"
#include "kernel/options/options.hpp"
#include "kernel/replica/api/arguments.hpp"
#include "kernel/replica/api/outcome.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

struct attach_job;

constexpr int error_already_attached = 124;

class disk_management {
public:
    enum class failed_operation : std::uint8_t { read, write, flush };

    disk_management(resource_context& context, write_path& writes, metadata_moves& moves,
                    helpers& handlers, replica::checkpoints& tracker)
        : context_(context), write_path_(writes), moves_(moves), helpers_(handlers),
          checkpoints_(tracker) {}

    void attach(volume& target, const disk_properties& properties,
                const options::disk_options& options, on_outcome done);
    void detach(volume& target, bool force, on_outcome done);

    void io_error(volume& target, failed_operation what, std::uint64_t sector, int error);
    void metadata_error(volume& target, std::string_view what, int error);
    // The oldest request is older than disk-timeout: the disk is dropped without waiting for it.
    void timed_out(volume& target);

    // The state has become Failed.
    void disk_failed(volume& target);
    // Failed, and nothing is under way any more: to Diskless.
    void maybe_release(volume& target);

private:
    // Reads metadata into the buffer of the attach, at that offset in it.
    template <void (disk_management::*Done)(volume&, int error)>
    void read_metadata(volume& target, std::uint64_t offset, std::uint32_t size,
                       std::size_t at = 0);
    void let_waiting_begin(attach_job& job);
    void fail_attach(volume& target, const error& why);
    void give_up_attach(volume& target, const std::string& why);
    void superblock_read(volume& target, int error);
    bool prepare(volume& target);
    void checkpoints_read(volume& target, int error);
    void read_bitmap(volume& target);
    void bitmap_chunk_read(volume& target, int error);
    void bitmap_loaded(volume& target);
    void finish_attach(volume& target);
    void store_before_detach(volume& target);

    resource_context& context_;
    write_path& write_path_;
    metadata_moves& moves_;
    helpers& helpers_;
    replica::checkpoints& checkpoints_;
};

} // namespace lockstep::replica
