#include "daemon/cli/setup/disks.hpp"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <iterator>
#include <set>
#include <sstream>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "agent/drbdmeta/version_probe.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/setup/answers.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::setup {

namespace {

namespace fs = std::filesystem;

// Names of the device mapper last by themselves.
std::string lasting_name(const std::string& path) {
    std::set<std::string> names;
    std::error_code ignored;
    for (const auto& each : fs::directory_iterator("/dev/disk/by-id", ignored)) {
        if (fs::canonical(each.path(), ignored) == path) {
            names.insert(each.path());
        }
    }
    return names.empty() ? path : *names.begin();
}

// LVM appends a suffix to the UUID of pools, and of other devices that are no volumes.
bool is_internal_to_lvm(const std::string& kernel_name) {
    const std::string uuid =
        read_file_unchanged("/sys/class/block/" + kernel_name + "/dm/uuid").value_or("");
    return uuid.starts_with("LVM-") && std::ranges::count(uuid, '-') > 1;
}

} // namespace

result<> check_disk_is_free(const std::string& path) {
    std::error_code ignored;
    if (!fs::is_block_file(path, ignored)) {
        return fail("this is no block device", path, "lsblk lists those of this node");
    }
    const int device = ::open(path.c_str(), O_RDONLY | O_EXCL | O_CLOEXEC);
    if (device < 0) {
        return fail_errno(errno, "the disk is in use", path, "stop its user, which lsblk shows");
    }
    ::close(device);
    return {};
}

result<std::set<std::string>> signatures_on(const std::string& path) {
    const auto said =
        daemon::run_to_end({{"wipefs", "--no-act", "--noheadings", "--output=TYPE", path}, {}, {}});
    if (!said.good()) {
        return fail("cannot identify its content: " + said.end.text(), path);
    }
    std::istringstream words(said.output);
    std::set<std::string> found(std::istream_iterator<std::string>(words), {});
    if (drbdmeta::has_internal_metadata(path)) {
        found.insert("drbd");
    }
    return found;
}

// Only the ext file systems have a fixed number, which mke2fs.conf determines. So mkfs is asked,
// about an empty file of that size. Without an answer, the copy still counts them.
result<> check_inodes(const std::string& type, std::uint64_t bytes, std::uint64_t files) {
    const owned_fd model(::memfd_create("disk", MFD_CLOEXEC));
    if (!type.starts_with("ext") || ::ftruncate(model.get(), static_cast<off_t>(bytes)) != 0) {
        return {};
    }
    const std::string said =
        daemon::run_to_end({{"env", "LC_ALL=C", "mkfs." + type, "-n",
                             fmt::format("/proc/{}/fd/{}", ::getpid(), model.get())},
                            {},
                            {}})
            .output;
    constexpr std::string_view before = " blocks and ";
    const std::size_t at = said.find(before);
    std::uint64_t inodes = 0;
    if (at == std::string::npos ||
        !(std::istringstream(said.substr(at + before.size())) >> inodes) || files <= inodes) {
        return {};
    }
    return fail(fmt::format("the service has {} files, but a new {} of {} MiB has inodes for {}",
                            files, type, bytes >> 20U, inodes),
                {}, "use a larger disk on each node, or XFS");
}

bool is_mounted_at(const std::string& device, const std::string& directory) {
    struct stat of_device = {};
    struct stat of_directory = {};
    return ::stat(device.c_str(), &of_device) == 0 &&
           ::stat(directory.c_str(), &of_directory) == 0 && S_ISBLK(of_device.st_mode) &&
           of_device.st_rdev == of_directory.st_dev;
}

std::vector<unused_disk> unused_disks() {
    const auto said = daemon::run_to_end(
        {{"lsblk", "--json", "--list", "--output=PATH,SIZE,FSTYPE,KNAME,PKNAME,RO"}, {}, {}});
    const auto listed = nlohmann::json::parse(said.output, nullptr, false);
    if (!listed.contains("blockdevices")) {
        return {};
    }
    const auto text = [](const nlohmann::json& of, const char* key) {
        return of.contains(key) && of[key].is_string() ? of[key].get<std::string>() : "";
    };
    std::set<std::string> passed_over; // what others lie on, and what is listed already
    for (const auto& each : listed["blockdevices"]) {
        passed_over.insert(text(each, "pkname"));
    }
    std::vector<unused_disk> all;
    for (const auto& each : listed["blockdevices"]) {
        const std::string path = text(each, "path");
        const bool may_be_ours =
            path.starts_with("/dev/loop") || path.find("ublk") != std::string::npos;
        if (!may_be_ours && each.value("ro", nlohmann::json()) != true &&
            !is_internal_to_lvm(text(each, "kname")) &&
            passed_over.insert(text(each, "kname")).second && check_disk_is_free(path)) {
            all.push_back({lasting_name(path), text(each, "size"), text(each, "fstype")});
        }
    }
    return all;
}

result<disk_content> examine_disk(const disk_use& use) {
    const auto found = signatures_on(use.path);
    if (found && found->contains("drbd") && use.is_configured) {
        return disk_content::metadata;
    }
    if (const result<> free = check_disk_is_free(use.path); !free || !found) {
        return tl::unexpected(free ? found.error() : free.error());
    }
    const std::string remedy = fmt::format(
        "take another disk; or, if nobody needs that: wipefs --all {0} && blkdiscard --zeroout "
        "--length 1M {0}",
        use.path);
    if (found->contains("drbd") || (!found->empty() && !use.keeps_data)) {
        return fail(
            fmt::format("it holds {}, which would be overwritten", fmt::join(*found, " and ")),
            use.path, remedy);
    }
    std::vector<std::string> words = {"drbdmeta", "--dry-run", use.minor,  "v08",
                                      use.path,   "internal",  "create-md"};
    if (use.is_in_mesh) {
        words[3] = "v09";
        words.emplace_back(bitmap_slots);
    }
    // Of these it knows the size, refuses what does not fit, and only asks about the rest.
    const std::set<std::string> measured = {"ext2", "ext3", "ext4", "xfs"};
    const bool has_data = !found->empty();
    if (has_data &&
        !std::includes(measured.begin(), measured.end(), found->begin(), found->end())) {
        return fail(
            fmt::format("it holds {}, and metadata at its end might damage that",
                        fmt::join(*found, " and ")),
            use.path,
            "take an empty disk, or configure a meta-disk of its own by hand: drbd.conf(5)");
    }
    std::vector<std::string> forced = words;
    forced.insert(forced.begin() + 1, "--force");
    if (const auto said = daemon::run_to_end({forced, {}, {}}); !said.good()) {
        return fail("create-md would refuse it:\n" + said.output + said.end.complaint, use.path,
                    has_data ? "" : remedy);
    }
    if (!has_data && !daemon::run_to_end({words, {}, {}}).good()) {
        return fail("it has no known signature, but it holds data, which would be overwritten",
                    use.path, remedy);
    }
    return has_data ? disk_content::data : disk_content::nothing;
}

} // namespace lockstep::setup
