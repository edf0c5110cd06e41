// lockstep-scope RESOURCE PROGRAM [ARGUMENT ...]: becomes PROGRAM in a control group of its own,
// where systemd runs. `drbdsetup new-resource` starts engines by it.
//
// Without it an engine stays in the control group of whoever typed the command. systemd ends login
// sessions first when the machine is shut down, and kills what is left of them while services still
// write to the device. The unit that is made here, lockstep-RESOURCE.scope below system.slice, is
// in nobody's way: no target stops it, so that only the very end of the machine does, when all file
// systems are unmounted; what takes an engine down in good order is drbd.service or a cluster
// manager.
//
// Whatever goes wrong here is no reason to be without the device: it is logged, and PROGRAM runs
// where it was started.
#include <syslog.h>
#include <systemd/sd-bus.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <memory>
#include <string>

namespace {

constexpr std::uint64_t limit_us = 5'000'000; // for the whole conversation: systemd may be stuck
constexpr const char* destination = "org.freedesktop.systemd1";
constexpr const char* object = "/org/freedesktop/systemd1";
constexpr const char* manager = "org.freedesktop.systemd1.Manager";

using bus_pointer = std::unique_ptr<sd_bus, decltype(&sd_bus_flush_close_unref)>;
using message_pointer = std::unique_ptr<sd_bus_message, decltype(&sd_bus_message_unref)>;

struct bus_error {
    sd_bus_error is = SD_BUS_ERROR_NULL;
    bus_error() = default;
    bus_error(const bus_error&) = delete;
    bus_error& operator=(const bus_error&) = delete;
    ~bus_error() { sd_bus_error_free(&is); }
};

// A container may see the directories of a systemd that is not its own.
bool systemd_is_first_process() {
    std::string name;
    std::getline(std::ifstream("/proc/1/comm"), name);
    return ::sd_booted() > 0 && name == "systemd";
}

// As systemd.unit(5) escapes what may not be in the name of a unit.
std::string escaped(const std::string& text) {
    std::string out;
    for (const char each : text) {
        const auto byte = static_cast<unsigned char>(each);
        if (std::strchr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789:_.",
                        each) != nullptr) {
            out += each;
            continue;
        }
        std::array<char, 5> code;
        std::snprintf(code.data(), code.size(), "\\x%02x", byte);
        out += code.data();
    }
    return out;
}

// systemd itself is asked, as systemctl does it for root: the bus may not run, or no longer.
bus_pointer connect() {
    sd_bus* made = nullptr;
    if (::sd_bus_new(&made) >= 0) {
        bus_pointer direct(made, ::sd_bus_flush_close_unref);
        if (::sd_bus_set_address(direct.get(), "unix:path=/run/systemd/private") >= 0 &&
            ::sd_bus_start(direct.get()) >= 0) {
            return direct;
        }
    }
    made = nullptr;
    return {::sd_bus_open_system(&made) >= 0 ? made : nullptr, ::sd_bus_flush_close_unref};
}

int job_has_ended(sd_bus_message* signal, void* of, sd_bus_error* /*unused*/) {
    std::uint32_t id = 0;
    const char* job = nullptr;
    if (::sd_bus_message_read(signal, "uo", &id, &job) >= 0) {
        *static_cast<std::string*>(of) += std::string(job) + "\n";
    }
    return 0;
}

// OOMPolicy and the like are known from some version on: older ones refuse the whole unit.
int ask_for_scope(sd_bus* bus, const std::string& unit, const std::string& resource, bool newest,
                  message_pointer& answer, sd_bus_error* why) {
    sd_bus_message* made = nullptr;
    int code = ::sd_bus_message_new_method_call(bus, &made, destination, object, manager,
                                                "StartTransientUnit");
    const message_pointer call(made, ::sd_bus_message_unref);
    const auto append = [&](const char* types, auto... values) {
        code = code < 0 ? code : ::sd_bus_message_append(call.get(), types, values...);
    };
    append("ss", unit.c_str(), "fail");
    code = code < 0 ? code : ::sd_bus_message_open_container(call.get(), 'a', "(sv)");
    append("(sv)", "Description", "s", ("Engine of the replicated device " + resource).c_str());
    append("(sv)", "Slice", "s", "system.slice");
    append("(sv)", "DefaultDependencies", "b", 0); // else it ends with the first that shut down
    append("(sv)", "SendSIGKILL", "b", 0);         // one that is in use refuses to stop
    append("(sv)", "CollectMode", "s", "inactive-or-failed");
    append("(sv)", "TasksMax", "t", UINT64_MAX);
    if (newest) {
        append("(sv)", "OOMPolicy", "s", "continue"); // a handler that dies is no reason to stop
    }
    append("(sv)", "PIDs", "au", 1, 0); // 0: who asks
    code = code < 0 ? code : ::sd_bus_message_close_container(call.get());
    append("a(sa(sv))", 0);
    if (code < 0) {
        return code;
    }
    made = nullptr;
    code = ::sd_bus_call(bus, call.get(), limit_us, why, &made);
    answer.reset(made);
    return code;
}

// That unit takes the engines down before the network stops. Its start waits for the network, so we
// do not wait for it. It fails if the unit is masked, or during a shutdown.
void start_shutdown_unit(sd_bus* bus) {
    ::sd_bus_set_method_call_timeout(bus, limit_us);
    ::sd_bus_call_method(bus, destination, object, manager, "StartUnit", nullptr, nullptr, "ss",
                         "drbd-graceful-shutdown.service", "fail");
}

// Empty, or why this process is where it was.
std::string move_to_scope(const std::string& resource) {
    const bus_pointer bus = connect();
    if (bus == nullptr) {
        return "systemd can't be reached";
    }
    std::string ended;
    (void)::sd_bus_match_signal(bus.get(), nullptr, nullptr, object, manager, "JobRemoved",
                                job_has_ended, &ended);
    message_pointer answer(nullptr, ::sd_bus_message_unref);
    std::string unit = "lockstep-" + escaped(resource);
    bool newest = true;
    for (int tries = 0;; ++tries) {
        bus_error why;
        const int code =
            ask_for_scope(bus.get(), unit + ".scope", resource, newest, answer, &why.is);
        if (code >= 0) {
            break;
        }
        if (tries == 2) {
            return why.is.message != nullptr ? why.is.message : std::strerror(-code);
        }
        if (::sd_bus_error_has_name(&why.is, "org.freedesktop.systemd1.UnitExists") != 0) {
            unit += "-" + std::to_string(::getpid()); // the keeper of a predecessor is still there
        } else {
            newest = false;
        }
    }
    const char* job = nullptr;
    if (::sd_bus_message_read(answer.get(), "o", &job) < 0) {
        return "systemd's answer is not understood";
    }
    // Only when the job has ended is this process in the new group, and with it what it starts.
    while (ended.find(std::string(job) + "\n") == std::string::npos) {
        int code = ::sd_bus_process(bus.get(), nullptr);
        if (code == 0) {
            code = ::sd_bus_wait(bus.get(), limit_us);
            if (code == 0) {
                return "systemd does not answer";
            }
        }
        if (code < 0) {
            return std::strerror(-code);
        }
    }
    start_shutdown_unit(bus.get());
    return {};
}

} // namespace

int main(int count, char** arguments) {
    if (count < 3) {
        std::fputs("usage: lockstep-scope RESOURCE PROGRAM [ARGUMENT ...]\n", stderr);
        return 2;
    }
    if (systemd_is_first_process()) {
        if (const std::string problem = move_to_scope(arguments[1]); !problem.empty()) {
            const std::string name = std::string("lockstep-") + arguments[1];
            ::openlog(name.c_str(), LOG_PID, LOG_DAEMON);
            ::syslog(LOG_WARNING,
                     "the engine has no control group of its own, and ends with the session or "
                     "service that started it: %s",
                     problem.c_str());
            ::closelog();
        }
    }
    ::execv(arguments[2], arguments + 2);
    std::fprintf(stderr, "Can not start %s: %s\n", arguments[2], std::strerror(errno));
    return 127;
}
