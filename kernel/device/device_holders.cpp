#include "kernel/device/device_holders.hpp"

#include <dirent.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <cctype>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <optional>
#include <set>
#include <sstream>
#include <string>

#include <fmt/format.h>

#include "kernel/device/loop_device.hpp"

namespace lockstep::device {

namespace {

constexpr int names_max = 4;

struct directory {
    explicit directory(const std::string& path) : handle(::opendir(path.c_str()), ::closedir) {}
    const dirent* next() const { return handle == nullptr ? nullptr : ::readdir(handle.get()); }
    std::unique_ptr<DIR, int (*)(DIR*)> handle;
};

void add(std::string& text, int& count, const std::string& more) {
    if (count < names_max) {
        text += text.empty() ? "" : ", ";
        text += more;
    } else if (count == names_max) {
        text += ", ...";
    }
    ++count;
}

std::string numbers_of(dev_t device) {
    return std::to_string(::major(device)) + ':' + std::to_string(::minor(device));
}

std::optional<dev_t> device_at(const std::string& path) {
    struct stat found = {};
    if (::stat(path.c_str(), &found) != 0 || !S_ISBLK(found.st_mode)) {
        return std::nullopt;
    }
    return found.st_rdev;
}

std::string first_line(const std::string& path) {
    std::ifstream file{path};
    std::string line;
    std::getline(file, line);
    return line;
}

// What is worth asking for: a file on a dead server would never answer.
bool may_be_device(const std::string& path) {
    return path.rfind("/dev/", 0) == 0 ||
           (path.rfind('/', 0) == 0 && path.find("drbd") != std::string::npos);
}

// As the kernel names what it has open; where a demotion was tried the node is another one since,
// and the name says so behind a blank.
bool is_device(const std::string& name, dev_t device) {
    const std::string path = name.substr(0, name.find_first_of(" \\"));
    return may_be_device(path) && device_at(path) == device;
}

// Lines of mountinfo: ID PARENT MAJOR:MINOR ROOT MOUNTPOINT ... (proc(5)).
void add_mounts(std::string& text, int& count, dev_t device, const std::string& process,
                const std::string& whose) {
    const std::string wanted = numbers_of(device);
    std::ifstream mounts{"/proc/" + process + "/mountinfo"};
    for (std::string line; std::getline(mounts, line);) {
        std::istringstream fields{line};
        std::string id;
        std::string parent;
        std::string numbers;
        std::string root;
        std::string place;
        if (fields >> id >> parent >> numbers >> root >> place && numbers == wanted) {
            add(text, count, fmt::format("mounted on {}{}", place, whose));
        }
    }
}

// Containers and services with a view of the file system of their own.
void add_mounts_elsewhere(std::string& text, int& count, dev_t device) {
    const auto view_of = [](const std::string& process) {
        struct stat found = {};
        const std::string link = "/proc/" + process + "/ns/mnt";
        return ::stat(link.c_str(), &found) == 0 ? found.st_ino : 0;
    };
    std::set<ino_t> seen = {0, view_of("self")};
    const directory list{"/proc"};
    while (const dirent* entry = list.next()) {
        const std::string process = entry->d_name;
        if (std::isdigit(static_cast<unsigned char>(process[0])) != 0 &&
            seen.insert(view_of(process)).second) {
            add_mounts(
                text, count, device, process,
                fmt::format(" for {} (pid {})", first_line("/proc/" + process + "/comm"), process));
        }
    }
}

// What the kernel itself has put on it: device-mapper with logical volumes, md, swap, loop devices.
void add_kernels_own(std::string& text, int& count, dev_t device) {
    const directory holders{"/sys/dev/block/" + numbers_of(device) + "/holders"};
    while (const dirent* entry = holders.next()) {
        const std::string name = entry->d_name;
        if (name[0] == '.') {
            continue;
        }
        const std::string mapped = first_line("/sys/block/" + name + "/dm/name");
        add(text, count, mapped.empty() ? "/dev/" + name : "/dev/mapper/" + mapped);
    }
    std::ifstream swaps{"/proc/swaps"};
    for (std::string line; std::getline(swaps, line);) {
        if (is_device(line, device)) {
            add(text, count, "swap (swapoff ends it)");
        }
    }
    const directory blocks{"/sys/block"};
    while (const dirent* entry = blocks.next()) {
        const std::string name = entry->d_name;
        if (name.rfind("loop", 0) != 0 ||
            !is_device(first_line("/sys/block/" + name + "/loop/backing_file"), device)) {
            continue;
        }
        // A container may call another device so.
        const std::uint64_t below =
            loop_backing_device(static_cast<int>(std::strtol(name.c_str() + 4, nullptr, 10)));
        if (below == 0 || below == device) {
            add(text, count, "/dev/" + name);
        }
    }
}

// btrfs shows a number of its own in mountinfo.
bool is_part_of_btrfs(dev_t device) {
    const directory file_systems{"/sys/fs/btrfs"};
    while (const dirent* file_system = file_systems.next()) {
        const std::string path = fmt::format("/sys/fs/btrfs/{}/devices", file_system->d_name);
        const directory members{path};
        while (const dirent* member = members.next()) {
            if (first_line(fmt::format("{}/{}/dev", path, member->d_name)) == numbers_of(device)) {
                return true;
            }
        }
    }
    return false;
}

// The permissions of a link in /proc/PID/fd show the mode in which the file is open.
bool is_writable(const std::string& link) {
    struct stat found = {};
    return ::lstat(link.c_str(), &found) == 0 && (found.st_mode & S_IWUSR) != 0;
}

enum class opened_for : std::uint8_t { anything, writing };

bool has_open(const std::string& process, dev_t device, opened_for wanted) {
    const std::string fds = "/proc/" + process + "/fd/";
    const directory list{fds};
    while (const dirent* entry = list.next()) {
        char name[256] = {};
        const std::string link = fds + entry->d_name;
        if (::readlink(link.c_str(), name, sizeof name - 1) <= 0 || !may_be_device(name)) {
            continue;
        }
        if (device_at(link) == device && (wanted == opened_for::anything || is_writable(link))) {
            return true;
        }
    }
    return false;
}

void add_processes(std::string& text, int& count, dev_t device, opened_for wanted) {
    const directory list{"/proc"};
    while (const dirent* entry = list.next()) {
        const std::string process = entry->d_name;
        if (std::isdigit(static_cast<unsigned char>(process[0])) == 0 ||
            !has_open(process, device, wanted)) {
            continue;
        }
        std::string name = first_line("/proc/" + process + "/comm");
        name.append(" (pid ").append(process).append(")");
        add(text, count, name);
    }
}

} // namespace

std::string holders_of(std::uint64_t device) {
    std::string text;
    int count = 0;
    add_mounts(text, count, device, "self", {});
    add_mounts_elsewhere(text, count, device);
    add_kernels_own(text, count, device);
    add_processes(text, count, device, opened_for::anything);
    return text;
}

bool is_mounted_here(const std::string& node) {
    std::string text;
    int count = 0;
    if (const auto device = device_at(node)) {
        add_mounts(text, count, *device, "self", {});
    }
    return count > 0;
}

bool has_writer(const std::string& node) {
    const auto device = device_at(node);
    if (!device) {
        return false;
    }
    if (is_mounted_here(node) || is_part_of_btrfs(*device)) {
        return true;
    }
    std::string text;
    int count = 0;
    add_kernels_own(text, count, *device);
    if (count == 0) {
        add_mounts_elsewhere(text, count, *device);
    }
    if (count == 0) {
        add_processes(text, count, *device, opened_for::writing);
    }
    return count > 0;
}

} // namespace lockstep::device
