#include "daemon/cli/lockstep_setup/lvm_filter.hpp"

#include <filesystem>
#include <sstream>

#include <fmt/format.h>

#include "daemon/base/process/run_to_end.hpp"

namespace lockstep::daemon {

namespace {

// The disk may hang, so a program with a limit reads it. The label is in one of four sectors.
bool has_lvm_label(const std::string& disk) {
    return run_to_end({{"dd", "if=" + disk, "bs=4096", "count=1", "iflag=direct", "status=none"},
                       {},
                       {},
                       std::chrono::seconds(10)})
               .output.find("LABELONE") != std::string::npos;
}

bool is_scanned_by_lvm(const std::string& disk) {
    const finished_program scan =
        run_to_end({{"lvm", "lvmdiskscan"}, {}, {}, std::chrono::seconds(60)});
    std::istringstream words(scan.output + " " + scan.end.complaint);
    std::error_code ignored; // most words are no paths
    for (std::string word; words >> word;) {
        if (word.starts_with("/dev/") && std::filesystem::canonical(word, ignored) ==
                                             std::filesystem::weakly_canonical(disk, ignored)) {
            return true;
        }
    }
    return false;
}

} // namespace

void check_lvm_filter(const doctor::setup& all, doctor::findings& into) {
    for (const auto& resource : all.drbd.resources) {
        if (resource->me == nullptr) {
            continue;
        }
        for (const config::volume& each : resource->me->volumes) {
            std::error_code ignored; // other checks report a missing disk
            if (each.disk && std::filesystem::is_block_file(*each.disk, ignored) &&
                has_lvm_label(*each.disk) && is_scanned_by_lvm(*each.disk)) {
                into.warning(*each.disk,
                             fmt::format("LVM sees the volume group of resource {} on this backing "
                                         "disk too",
                                         resource->name),
                             fmt::format("in the section devices of /etc/lvm/lvm.conf: "
                                         R"(global_filter = [ "r|^{}$|" ])",
                                         *each.disk));
            }
        }
    }
}

} // namespace lockstep::daemon
