#include "daemon/lockstepd/health/directory_probe.hpp"

#include <sys/statvfs.h>

namespace lockstep::probes {

constexpr arbiter::instant probe_interval = 5 * supervision::second;

// The file is removed, because its own block would hide that the disk is full.
constexpr const char* probe_script = R"(trap 'rm -f "$1" 2>/dev/null' EXIT
    dd if=/dev/zero of="$1" bs=4096 count=1 conv=fdatasync status=none)";

namespace {

// dd ends its complaint with the text of the error number.
std::string reason_in(const std::string& complaint) {
    const std::size_t colon = complaint.rfind(": ");
    return colon == std::string::npos ? complaint : complaint.substr(colon + 2);
}

} // namespace

const std::string& directory_probe::poll(arbiter::instant now) {
    speed_.note(is_writing_);
    // A late write is repeated at once, to tell a slow disk from a single stall.
    const bool ended_late = std::exchange(was_writing_, is_writing_) && !is_writing_;
    if (now < started_ + probe_interval && !ended_late) {
        return fault_;
    }
    if (std::exchange(is_writing_, true)) {
        return fault_ = "writes to " + path_ + " hang";
    }
    started_ = now;
    writer_.run({{"/bin/sh", "-c", probe_script, "probe", path_ + "/probe"},
                 {},
                 {},
                 std::chrono::hours(24)},
                [this](const services::program_slot::program_end& end) {
                    is_writing_ = false;
                    // Any other end, such as a failed fork, says nothing about the disk.
                    if (end.how.exit_code == 0) {
                        fault_.clear();
                    } else if (end.how.exit_code == 1) {
                        fault_ = "lockstepd cannot write to " + path_ + " (" +
                                 reason_in(end.how.text()) + ")";
                    }
                });
    return fault_;
}

bool is_full(const char* directory) {
    struct statvfs space {};
    // A total of 0 means that there is no limit.
    return ::statvfs(directory, &space) == 0 && ((space.f_blocks != 0 && space.f_bfree == 0) ||
                                                 (space.f_files != 0 && space.f_ffree == 0));
}

} // namespace lockstep::probes
