// Running a handler: `drbdadm NAME TARGET` with an environment that is ours alone. What it prints
// goes to the log. Its time limit is the keeper's: the job's whole process group is killed then.

#include <fcntl.h>
#include <poll.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "kernel/base/process_protection.hpp"
#include "kernel/base/program.hpp"
#include "kernel/host/keeper_operations.hpp"

namespace lockstep::host {

namespace {

// 0 or an errno value.
int start(const keeper_job& job, int output, pid_t& pid) {
    program_start handler{.environment = std::vector<std::string>(),
                          .input = program_start::null_device,
                          .output = output,
                          .errors = output,
                          .closes_others = true,
                          .directory = "/"};
    for (std::size_t i = 0; i < job.argument_count(); ++i) {
        (i < 3 ? handler.words : *handler.environment).push_back(job.argument(i));
    }
    if (!job.argument(1).starts_with("fence-")) { // no write waits for it
        handler.before_exec = give_up_protection;
    }
    const auto started = start_program(std::move(handler));
    pid = started.value_or(-1);
    return started ? 0 : started.error().code;
}

struct two_ends {
    owned_fd reading;
    owned_fd writing;

    // Above the standard descriptors, so that start() can put its own there.
    bool open() {
        int ends[2] = {-1, -1};
        if (::pipe2(ends, O_CLOEXEC) != 0) {
            return false;
        }
        reading.reset(::fcntl(ends[0], F_DUPFD_CLOEXEC, 10));
        writing.reset(::fcntl(ends[1], F_DUPFD_CLOEXEC, 10));
        ::close(ends[0]);
        ::close(ends[1]);
        return reading.valid() && writing.valid();
    }
};

class line_logger {
public:
    explicit line_logger(const keeper_job& job) : job_(job) {}

    void add(const char* bytes, std::size_t size) {
        for (std::size_t i = 0; i < size; ++i) {
            if (bytes[i] == '\n' || text_.size() >= log_text_max / 2) {
                flush();
            }
            if (bytes[i] != '\n') {
                text_ += bytes[i];
            }
        }
    }

    void flush() {
        if (!text_.empty()) {
            job_.log(log_severity::notice, "helper " + job_.argument(1) + ": " + text_);
            text_.clear();
        }
    }

private:
    const keeper_job& job_;
    std::string text_;
};

// Reads what the program prints until it ends. What it left running in the background may hold the
// pipe open for longer: that is not waited for.
void follow(int output, int process, line_logger& lines) {
    std::array<pollfd, 2> waits = {pollfd{output, POLLIN, 0}, pollfd{process, POLLIN, 0}};
    for (;;) {
        if (::poll(waits.data(), waits.size(), -1) < 0 && errno != EINTR) {
            return;
        }
        if (waits[0].revents != 0) {
            std::array<char, 512> bytes = {};
            const ssize_t count = ::read(output, bytes.data(), bytes.size());
            if (count > 0) {
                lines.add(bytes.data(), static_cast<std::size_t>(count));
                continue;
            }
            waits[0].fd = -1;
        }
        if (waits[1].revents != 0) {
            return;
        }
    }
}

// The drbdadm of drbd-utils has no verb for the question about a disk, and its refusal would leave
// I/O frozen. Any other program is asked, also a script that may lead to ours.
bool is_of_drbd_utils(const std::string& program) {
    std::ostringstream content;
    content << std::ifstream(program, std::ios::binary).rdbuf();
    const std::string_view bytes = content.view();
    return bytes.starts_with("\177ELF") && bytes.find("DRBDADM_BUILDTAG") != bytes.npos &&
           bytes.find("fence-disk") == bytes.npos;
}

} // namespace

void run_helper_operation(keeper_job& job) {
    two_ends output;
    if (job.argument_count() < 3 || !output.open()) {
        job.refuse(EINVAL, "cannot run the helper " + job.argument(1));
        return;
    }
    if (job.argument(1) == "fence-disk" && is_of_drbd_utils(job.argument(0))) {
        job.add_value("3"); // the disk is known to be gone: go on, as DRBD does
        job.add_value("");
        return;
    }
    pid_t pid = -1;
    const int error = start(job, output.writing.get(), pid);
    if (error == EAGAIN || error == ENOMEM) {
        job.refuse(error, "no process for the helper " + job.argument(1));
        return;
    }
    if (error != 0) {
        job.add_value("0");
        job.add_value("cannot start " + job.argument(0) + ": " + std::strerror(error));
        return;
    }
    output.writing.reset();
    const owned_fd process(static_cast<int>(::syscall(SYS_pidfd_open, pid, 0)));
    line_logger lines(job);
    follow(output.reading.get(), process.get(), lines);
    lines.flush();
    int status = 0;
    while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    // As the kernel's module does: only a status of exit() counts, anything else reads as 0.
    const bool exited = WIFEXITED(status);
    job.add_value(std::to_string(exited ? WEXITSTATUS(status) : 0));
    job.add_value(exited ? "" : "signal " + std::to_string(WTERMSIG(status)));
}

} // namespace lockstep::host
