#include "kernel/device/loop_device.hpp"

#include <dirent.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <linux/major.h>
#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <memory>
#include <random>
#include <thread>

#include "kernel/device/device_holders.hpp"
#include "kernel/device/device_node.hpp"
#include "kernel/device/loop_label.hpp"

namespace lockstep::device {

namespace {

constexpr int loop_control_minor = 237; // Linux 6.1 include/linux/miscdevice.h
constexpr int attempts_max = 1024;
// Our devices are made for one use and removed afterwards, far above the numbers of other users.
constexpr int first_own_loop = 14'700;

std::string loop_path(int number) {
    return "/dev/loop" + std::to_string(number);
}

// In a container or a bare /dev the node may be missing: then a node is made for the moment.
owned_fd open_node(const std::string& path, mode_t type, dev_t device, int flags) {
    struct stat found = {};
    if (::stat(path.c_str(), &found) == 0 && (found.st_mode & S_IFMT) == type &&
        found.st_rdev == device) {
        return owned_fd{::open(path.c_str(), flags | O_CLOEXEC)};
    }
    const std::string own = "/dev/.lockstep-" + std::to_string(::getpid());
    if (::mknod(own.c_str(), type | 0600, device) != 0) {
        return {};
    }
    owned_fd fd{::open(own.c_str(), flags | O_CLOEXEC)};
    const int error = errno;
    ::unlink(own.c_str());
    errno = error;
    return fd;
}

// The number of a loop device's node depends on the driver's max_part.
dev_t device_of(int number) {
    std::ifstream file{"/sys/block/loop" + std::to_string(number) + "/dev"};
    unsigned major = 0;
    unsigned minor = 0;
    char colon = 0;
    if (file >> major >> colon >> minor) {
        return ::makedev(major, minor);
    }
    return ::makedev(LOOP_MAJOR, static_cast<unsigned>(number));
}

owned_fd open_loop(int number, int flags) {
    return open_node(loop_path(number), S_IFBLK, device_of(number), flags);
}

bool get_status(int fd, loop_info64& info) {
    return ::ioctl(fd, LOOP_GET_STATUS64, &info) == 0;
}

tl::unexpected<error> no_loop(int errno_value, const std::string& what, const std::string& where) {
    return fail_errno(errno_value, what, where,
                      "load the loop module, or use the NBD socket instead of the device node");
}

owned_fd open_loop_control() {
    return open_node("/dev/loop-control", S_IFCHR, ::makedev(MISC_MAJOR, loop_control_minor),
                     O_RDWR);
}

// Each device takes minors for its partitions too.
int last_loop_number() {
    unsigned partitions = 0;
    std::ifstream{"/sys/module/loop/parameters/max_part"} >> partitions;
    return (1 << (20 - std::bit_width(partitions))) - 1;
}

int first_loop_number() {
    return last_loop_number() > first_own_loop ? first_own_loop : last_loop_number() / 2;
}

std::vector<int> all_loops() {
    std::vector<int> numbers;
    const std::unique_ptr<DIR, int (*)(DIR*)> directory{::opendir("/sys/block"), ::closedir};
    while (const dirent* entry = directory != nullptr ? ::readdir(directory.get()) : nullptr) {
        if (std::string_view(entry->d_name).starts_with("loop")) {
            numbers.push_back(static_cast<int>(std::strtol(entry->d_name + 4, nullptr, 10)));
        }
    }
    return numbers;
}

std::optional<int> number_of(std::uint64_t device) {
    const std::string link =
        "/sys/dev/block/" + std::to_string(::major(device)) + ":" + std::to_string(::minor(device));
    char target[256] = {};
    const std::string name(target, std::max<ssize_t>(::readlink(link.c_str(), target, 255), 0));
    const std::size_t at = name.rfind("/loop");
    if (at == std::string::npos) {
        return std::nullopt;
    }
    return static_cast<int>(std::strtol(name.c_str() + at + 5, nullptr, 10));
}

bool has_file(int number) {
    return ::access(("/sys/block/loop" + std::to_string(number) + "/loop").c_str(), F_OK) == 0;
}

// Each new minor searches, and an examination may start a process, so their number is limited.
// Reading a label is cheap. Each kind of device has its own limit, so that none hides another:
// ours whose creator has ended, the rest of ours, and those of other programs.
std::vector<int> loops_to_examine(std::optional<std::uint64_t> suspect) {
    constexpr std::size_t examined_max = 100;
    std::vector<int> all = all_loops();
    std::vector<int> chosen;
    if (const auto number = suspect ? number_of(*suspect) : std::nullopt) {
        chosen.push_back(*number);
        std::erase(all, *number);
    }
    const auto low = std::partition(
        all.begin(), all.end(), [first = first_loop_number()](int each) { return each >= first; });
    const auto rest = std::partition(all.begin(), low,
                                     [](int each) { return has_creator_ended(loop_label(each)); });
    std::minstd_rand random(std::random_device{}());
    std::sample(all.begin(), rest, std::back_inserter(chosen), examined_max, random);
    std::sample(rest, low, std::back_inserter(chosen), examined_max, random);
    std::sample(low, all.end(), std::back_inserter(chosen), examined_max, random);
    return chosen;
}

// The device of an engine that died together with its keeper, or with its container, still has its
// file, so that its number could not go to somebody else. Returns its label, if it was such a one.
std::optional<std::string> release_if_abandoned(int number) {
    std::string label = loop_label(number);
    // is_unserved() starts a process, which takes too long for the placeholders of many resources.
    const bool may_be_unserved =
        is_loop_label(label) &&
        !(is_local_label(label) &&
          (label.starts_with("lockstep:placeholder") || label.starts_with("lockstep:drbd-auto")));
    if (!is_label_of_the_dead(label) && !(may_be_unserved && is_unserved(number))) {
        return std::nullopt;
    }
    release_loop(number, label, true);
    retire_loop(number);
    return label;
}

// A new device has had no I/O. Its setup may wait for its engine, and a removal would wait too.
bool was_used(int number) {
    std::ifstream counters{"/sys/block/loop" + std::to_string(number) + "/stat"};
    for (std::uint64_t each = 0; counters >> each;) {
        if (each != 0) {
            return true;
        }
    }
    return false;
}

// Where sysfs is read-only they stay offered, and are refused when they come.
void offer_no_discards(int number) {
    std::ofstream{"/sys/block/loop" + std::to_string(number) + "/queue/discard_max_bytes"} << 0;
}

} // namespace

// Udev has it open for a moment after its release.
void retire_loop(int number) {
    if (number < first_loop_number()) {
        return;
    }
    const auto control = open_loop_control();
    const auto deadline = std::chrono::steady_clock::now() + probes_take_at_most;
    while (::ioctl(control.get(), LOOP_CTL_REMOVE, number) < 0 && errno == EBUSY &&
           loop_label(number).empty() && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(10));
    }
}

result<loop_device> attach_loop(const loop_request& wanted) {
    const auto control = open_loop_control();
    if (!control.valid()) {
        return no_loop(errno, "cannot open the loop driver", "/dev/loop-control");
    }
    loop_config config = {};
    config.fd = static_cast<unsigned>(wanted.backing_fd);
    config.block_size = wanted.logical_block_bytes;
    config.info.lo_flags = LO_FLAGS_DIRECT_IO;
    if (wanted.read_only) {
        config.info.lo_flags |= LO_FLAGS_READ_ONLY;
    }
    device_numbers numbers(wanted.number_seed);
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        const int number = static_cast<int>(numbers.next(first_loop_number(), last_loop_number()));
        if (wanted.number_seed != 0) {
            release_if_abandoned(number);
            retire_loop(number); // a forced demotion leaves it behind
        }
        if (::ioctl(control.get(), LOOP_CTL_ADD, number) < 0) {
            if (errno == EEXIST) {
                continue;
            }
            return no_loop(errno, "no loop device is available", "/dev/loop-control");
        }
        const auto fd = open_loop(number, wanted.read_only ? O_RDONLY : O_RDWR);
        if (!fd.valid() && (errno == ENXIO || errno == ENOENT)) {
            continue; // it was removed meanwhile
        }
        if (!fd.valid()) {
            return no_loop(errno, "cannot open a loop device", loop_path(number));
        }
        if (::ioctl(fd.get(), LOOP_CONFIGURE, &config) != 0) {
            if (errno == EBUSY) {
                continue; // somebody else was faster
            }
            return no_loop(errno, "cannot configure a loop device", loop_path(number));
        }
        loop_info64 info = {};
        if (!get_status(fd.get(), info) || (info.lo_flags & LO_FLAGS_DIRECT_IO) == 0) {
            ::ioctl(fd.get(), LOOP_CLR_FD, 0);
            return fail("the loop device does no direct I/O", loop_path(number),
                        "use the NBD socket instead of the device node");
        }
        if (!wanted.can_discard) {
            offer_no_discards(number);
        }
        if (wanted.is_rotational) {
            std::ofstream{"/sys/block/loop" + std::to_string(number) + "/queue/rotational"} << 1;
        }
        return loop_device{number, device_of(number)};
    }
    return fail("other processes took every free loop device first", "/dev/loop-control",
                "try again");
}

std::vector<int> loops_in_use() {
    std::vector<int> numbers = all_loops();
    std::erase_if(numbers, std::not_fn(has_file));
    return numbers;
}

std::vector<std::string> remove_abandoned_loops(std::optional<std::uint64_t> suspect) {
    std::vector<std::string> released;
    std::vector<int> unused;
    // A removal is slow on a busy machine, and drbdadm gives new-minor five seconds.
    const auto give_up_at = std::chrono::steady_clock::now() + std::chrono::seconds(1);
    for (const int number : loops_to_examine(suspect)) {
        if (std::chrono::steady_clock::now() >= give_up_at) {
            break;
        }
        if (!has_file(number)) {
            unused.push_back(number);
        } else if (auto label = release_if_abandoned(number)) {
            released.push_back(*std::move(label));
        }
    }
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(100);
    const auto control = open_loop_control();
    const int first = first_loop_number();
    for (const int number : unused) {
        if (number >= first && was_used(number) && std::chrono::steady_clock::now() < deadline) {
            ::ioctl(control.get(), LOOP_CTL_REMOVE, number);
        }
    }
    return released;
}

std::optional<loop_device> find_loop(const std::string& label) {
    for (const int number : loops_in_use()) {
        if (loop_label(number) == label) {
            return loop_device{number, device_of(number)};
        }
    }
    return std::nullopt;
}

std::optional<loop_device> find_loop_at(std::uint64_t device, const std::string& label) {
    const auto number = number_of(device);
    if (!number || loop_label(*number) != label) {
        return std::nullopt;
    }
    return loop_device{*number, device};
}

// Clearing a device that others have open answers 0 and only marks it to be cleared with the last
// close. Whether it was cleared can be told from the state afterwards: a device that is on its way
// out has no status any more (ENXIO). One that still has it gets the mark taken back.
loop_release release_loop(int number, const std::string& label, bool force) {
    const auto fd = open_loop(number, O_RDONLY);
    if (!fd.valid() || loop_label(number) != label) {
        return loop_release::gone;
    }
    if (::ioctl(fd.get(), LOOP_CLR_FD, 0) != 0) {
        return errno == ENXIO ? loop_release::gone : loop_release::in_use;
    }
    loop_info64 info = {};
    if (force || (!get_status(fd.get(), info) && errno == ENXIO)) {
        return loop_release::done;
    }
    info.lo_flags &= ~static_cast<unsigned>(LO_FLAGS_AUTOCLEAR);
    ::ioctl(fd.get(), LOOP_SET_STATUS64, &info);
    return loop_release::in_use;
}

result<> grow_loop(int number, const std::string& label) {
    const auto fd = open_loop(number, O_RDONLY);
    if (!fd.valid() || loop_label(number) != label) {
        return fail("the loop device is no longer ours", loop_path(number),
                    "make the resource Secondary and Primary again");
    }
    if (::ioctl(fd.get(), LOOP_SET_CAPACITY, 0) != 0) {
        return fail_errno(errno, "the loop device did not take the new size", loop_path(number),
                          "make the resource Secondary and Primary again");
    }
    return {};
}

std::uint64_t loop_bytes(int number) {
    std::ifstream file{"/sys/block/loop" + std::to_string(number) + "/size"};
    std::uint64_t sectors = 0;
    return file >> sectors ? sectors * 512 : 0;
}

// Asking for the status asks for the file's attributes, which a stopped server never gives; and a
// process that waits for them takes no signal but SIGKILL.
bool is_unserved(int number) {
    const pid_t asker = ::fork();
    if (asker == 0) {
        const auto fd = open_loop(number, O_RDONLY);
        loop_info64 info = {};
        const bool answered = !fd.valid() || get_status(fd.get(), info) || errno != ENOTCONN;
        ::_exit(answered ? 1 : 0);
    }
    if (asker < 0) {
        return false;
    }
    constexpr int answer_limit_ms = 500;
    const owned_fd process(static_cast<int>(::syscall(SYS_pidfd_open, asker, 0)));
    pollfd end{process.get(), POLLIN, 0};
    ::poll(&end, 1, answer_limit_ms);
    if (int status = 0; ::waitpid(asker, &status, WNOHANG) == asker) {
        return WIFEXITED(status) && WEXITSTATUS(status) == 0;
    }
    ::kill(asker, SIGKILL);
    return false;
}

std::uint64_t loop_backing_device(int number) {
    const auto fd = open_loop(number, O_RDONLY);
    loop_info64 info = {};
    return fd.valid() && get_status(fd.get(), info) ? info.lo_rdevice : 0;
}

std::string loop_label(int number) {
    std::ifstream file{"/sys/block/loop" + std::to_string(number) + "/loop/backing_file"};
    std::string path;
    std::getline(file, path);
    return path.size() > 1 && path.rfind('/') == 0 ? path.substr(1) : std::string{};
}

} // namespace lockstep::device
