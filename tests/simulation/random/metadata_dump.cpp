#include "metadata_dump.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "agent/drbdmeta/commands.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::simulation {

namespace {

struct memory_file {
    explicit memory_file(std::uint64_t bytes = 0) {
        LOCKSTEP_CHECK(::ftruncate(fd.get(), static_cast<off_t>(bytes)) == 0);
    }
    std::string path() const { return "/proc/self/fd/" + std::to_string(fd.get()); }

    owned_fd fd{::memfd_create("metadata", MFD_CLOEXEC)};
};

class redirection {
public:
    redirection(int stream, const memory_file& to) : stream_(stream), saved_(::dup(stream)) {
        point_at(to.fd);
    }
    ~redirection() { point_at(saved_); }
    redirection(const redirection&) = delete;
    redirection& operator=(const redirection&) = delete;

private:
    void point_at(const owned_fd& file) const {
        std::fflush(nullptr);
        ::dup2(file.get(), stream_);
    }

    int stream_;
    owned_fd saved_;
};

bool run_drbdmeta(const memory_file& device, std::vector<std::string> words,
                  const memory_file& output) {
    words.insert(words.begin(), {"drbdmeta", "--force", "-", "v09", device.path(), "internal"});
    std::vector<char*> list(words.size() + 1);
    std::ranges::transform(words, list.begin(), [](std::string& each) { return each.data(); });
    const redirection results(STDOUT_FILENO, output);
    const redirection remarks(STDERR_FILENO, memory_file{});
    optind = 0;
    return drbdmeta::run(static_cast<int>(words.size()), list.data()) == 0;
}

} // namespace

bool dump_and_restore(const metadata_place& at) {
    apply_activity_log(at);
    const std::uint64_t end = at.device->sectors() * sector_bytes;
    const std::uint64_t first = layout_of(at).bitmap_offset;
    std::vector<std::byte> bytes(end - first);
    at.device->read_now(first, bytes);
    const memory_file before(end);
    const memory_file after(end);
    const memory_file dump;
    const bool is_done = ::pwrite(before.fd.get(), bytes.data(), bytes.size(),
                                  static_cast<off_t>(first)) == std::ssize(bytes) &&
                         run_drbdmeta(before, {"dump-md"}, dump) &&
                         run_drbdmeta(after, {"restore-md", dump.path()}, memory_file{}) &&
                         ::pread(after.fd.get(), bytes.data(), bytes.size(),
                                 static_cast<off_t>(first)) == std::ssize(bytes);
    at.device->write_now(first, bytes);
    return is_done;
}

} // namespace lockstep::simulation
