#include "daemon/cli/rehearse/supervisor.hpp"

#include <arpa/inet.h>
#include <fcntl.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <poll.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>

#include <algorithm>
#include <bit>
#include <csignal>
#include <filesystem>
#include <numeric>

#include <fmt/format.h>

#include "agent/snapshot/image_mount.hpp"
#include "agent/snapshot/image_server.hpp"
#include "agent/snapshot/snapshot.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/cli/rehearse/container.hpp"
#include "daemon/cli/rehearse/inside.hpp"
#include "daemon/cli/rehearse/plan.hpp"
#include "daemon/cli/rehearse/system_copy.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/program.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::rehearsal {

namespace {

using std::chrono::steady_clock;

std::int64_t unix_ms() {
    return std::chrono::duration_cast<std::chrono::milliseconds>(
               std::chrono::system_clock::now().time_since_epoch())
        .count();
}

template <class Address>
std::string with_length(int family, const Address& address, const Address& mask) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    int length = 0;
    for (const std::byte each : std::as_bytes(std::span(&mask, 1))) {
        length += std::popcount(std::to_integer<unsigned>(each));
    }
    return fmt::format("{}/{}", ::inet_ntop(family, &address, text.data(), text.size()), length);
}

// A service may listen at an address of the node.
std::map<std::string, std::vector<std::string>> addresses_of_node() {
    std::map<std::string, std::vector<std::string>> all;
    ifaddrs* first = nullptr;
    for (const ifaddrs* each = ::getifaddrs(&first) == 0 ? first : nullptr; each != nullptr;
         each = each->ifa_next) {
        const std::string label = each->ifa_name;
        if ((each->ifa_flags & IFF_LOOPBACK) != 0 || (each->ifa_flags & IFF_UP) == 0) {
            continue;
        }
        std::vector<std::string>& its = all[label.substr(0, label.find(':'))];
        const int family = each->ifa_addr != nullptr ? each->ifa_addr->sa_family : AF_UNSPEC;
        if (family == AF_INET) {
            its.push_back(with_length(family,
                                      reinterpret_cast<sockaddr_in*>(each->ifa_addr)->sin_addr,
                                      reinterpret_cast<sockaddr_in*>(each->ifa_netmask)->sin_addr));
        } else if (family == AF_INET6) {
            its.push_back(
                with_length(family, reinterpret_cast<sockaddr_in6*>(each->ifa_addr)->sin6_addr,
                            reinterpret_cast<sockaddr_in6*>(each->ifa_netmask)->sin6_addr));
        }
    }
    ::freeifaddrs(first);
    return all;
}

// Each step may be tried twice.
std::chrono::seconds time_limit_of(const plan& made) {
    std::chrono::seconds sum{120}; // for the boot
    for (const member& each : made.members) {
        sum += 2 * made.limits.check_limit;
        for (const services::service_step& step : each.steps) {
            sum += 2 * step.start_limit + step.stop_limit + 2 * step.monitor_limit;
        }
    }
    return sum;
}

// Tells of the promotion of any resource on this node, which then needs its memory and its disks.
class promotion_watch {
public:
    result<> start() {
        std::array<int, 2> ends{};
        if (::pipe2(ends.data(), O_CLOEXEC) != 0) {
            return fail_errno(errno, "cannot make a pipe");
        }
        events_.reset(ends[0]);
        const owned_fd theirs(ends[1]);
        return start_program({.words = {"drbdsetup", "events2", "all"},
                              .output = theirs.get(),
                              .closes_others = true,
                              .before_exec = [] { ::prctl(PR_SET_PDEATHSIG, SIGKILL); }})
            .map([](pid_t) {});
    }

    // Waits a moment for an event.
    result<> check() {
        pollfd wanted{events_.get(), POLLIN, 0};
        std::array<char, 4096> bytes{};
        if (::poll(&wanted, 1, 50) <= 0) {
            return {};
        }
        const ssize_t count = ::read(events_.get(), bytes.data(), bytes.size());
        if (count <= 0) {
            return fail("drbdsetup events2 has ended, so a failover would go unnoticed");
        }
        unread_.append(bytes.data(), static_cast<std::size_t>(count));
        for (std::size_t end = 0; (end = unread_.find('\n')) != unread_.npos;
             unread_.erase(0, end + 1)) {
            if (unread_.starts_with("change resource ") && unread_.find(" role:Primary") < end) {
                return fail("this node has taken over a resource");
            }
        }
        return {};
    }

private:
    owned_fd events_;
    std::string unread_;
};

class supervisor {
public:
    supervisor(const std::string& resource, const std::string& check)
        : order_{.resource = resource, .check = check} {}

    result<records> run() {
        auto report = prepare().and_then([this] { return boot_and_wait(); });
        devices_.clear();
        for (snapshots::snapshot& each : snapshots_) {
            if (const auto ended = each.end(); !ended) {
                report = fail(ended.error().what); // the service may have failed for that
            }
        }
        return report;
    }

    std::vector<std::string> resources() const {
        std::vector<std::string> names;
        for (const member& each : plan_.members) {
            names.push_back(each.resource);
        }
        return names;
    }

private:
    result<> prepare() {
        std::error_code ignored; // the mounts then fail
        std::filesystem::create_directories(scratch_, ignored);
        std::filesystem::create_directories("/run/systemd/nspawn", ignored);
        result<> done = promotions_.start()
                            .and_then([this] { return ask_pacemaker(order_.resource); })
                            .and_then([this](const std::string& answer) {
                                return plan_for(order_.resource, order_.pacemakers_answer = answer);
                            })
                            .map([this](plan made) { plan_ = std::move(made); })
                            .and_then(snapshots::enter_mount_namespace)
                            .and_then([this] { return copy_system(scratch_); })
                            .map([this](const std::string& root) { boot_.root = root; });
        for (const member& each : plan_.members) {
            done = done.and_then([&] { return add_devices(each.resource); });
        }
        return done.and_then([this] {
            // systemd-nspawn would leave its directories there after the kill that ends it.
            ::mount("tmpfs", "/run/systemd/nspawn", "tmpfs", 0, "mode=0755");
            ::mkdir(exchange_.c_str(), 0700);
            order_.addresses = addresses_of_node();
            boot_.binds[exchange_directory] = exchange_;
            boot_.limits = plan_.limits;
            boot_.output_file = scratch_ + "/output";
            return replace_file(exchange_ / order_file,
                                nlohmann::json(order_).dump(
                                    -1, ' ', false, nlohmann::json::error_handler_t::replace),
                                {.is_durable = false});
        });
    }

    result<> add_devices(const std::string& resource) {
        auto taken = snapshots::snapshot::take(resource, format::undo_mib_max);
        if (!taken) {
            return fail(
                fmt::format("there is no snapshot of {}: {}", resource, taken.error().what));
        }
        auto& volumes = snapshots_.emplace_back(*std::move(taken)).volumes();
        for (auto& [number, volume] : volumes) {
            const std::string device = fmt::format("/dev/drbd{}", volume.minor);
            const auto options = snapshots::options_for_copy(volume.image);
            auto loop = options.and_then(
                [&image = volume.image](const auto&) { return snapshots::show_as_device(image); });
            if (!loop) {
                return tl::unexpected(loop.error());
            }
            // A service may change the owner of its device, so the copy gets a node of its own.
            const std::string node = boot_.binds[device] =
                fmt::format("{}/drbd{}", scratch_, volume.minor);
            ::mknod(node.c_str(), S_IFBLK | 0660, loop->number);
            devices_.push_back(*std::move(loop));
            order_.mount_options[device] = *options;
            const std::string link = "/dev/drbd/by-res/" + resource;
            std::error_code ignored;
            const bool has_number =
                volumes.size() > 1 || number != 0 || std::filesystem::is_directory(link, ignored);
            order_.device_links[has_number ? fmt::format("{}/{}", link, number) : link] = device;
        }
        return {};
    }

    result<records> boot_and_wait() {
        container system;
        const std::chrono::seconds limit = time_limit_of(plan_);
        const auto deadline = steady_clock::now() + limit;
        result<> goes_on = system.start(boot_);
        while (goes_on && !std::filesystem::exists(exchange_ / report_file)) {
            goes_on = promotions_.check();
            if (!std::ranges::all_of(snapshots_, &snapshots::snapshot::is_intact)) {
                return fail("a snapshot has failed");
            }
            if (steady_clock::now() > deadline) {
                return fail(fmt::format("it has not ended within {} s", limit.count()));
            }
            if (system.has_ended()) {
                const std::string said = read_file_unchanged(boot_.output_file).value_or("");
                return fail("the copy of the system has ended early" +
                            (said.empty() ? ", perhaps for its limit of memory"
                                          : ": " + daemon::cut_at_word(said, 300)));
            }
            if (steady_clock::now() > next_look_) {
                next_look_ = steady_clock::now() + std::chrono::seconds(2);
                goes_on = goes_on.and_then(check_memory);
            }
        }
        return goes_on.and_then(check_memory)
            .and_then([this] { return read_file_unchanged(exchange_ / report_file); })
            .and_then(decode_records);
    }

    static result<> check_memory() {
        return container::has_lacked_memory() ? fail("it has reached its limit of memory; raise "
                                                     "`memory` in the statement `rehearse`")
                                              : result<>{};
    }

    const std::string scratch_ = std::string(run_directory) + "/copy";
    const std::filesystem::path exchange_ = scratch_ + "/exchange";
    order order_;
    plan plan_;
    promotion_watch promotions_;
    std::vector<snapshots::snapshot> snapshots_;
    std::vector<snapshots::loop_device> devices_;
    container::settings boot_;
    steady_clock::time_point next_look_ = steady_clock::now() + std::chrono::seconds(2);
};

bool is_primary_here(const std::string& resource) {
    const auto state = snapshots::state_of(resource);
    return state && state->role == state::role::primary;
}

// The resources after one that has failed, or was cut short, were not tried.
std::string why_not_reached(const records& report) {
    const auto cause = std::ranges::find_if(report, [](const auto& each) {
        return each.second.last.has_failed() || !each.second.last.left_out.empty();
    });
    return cause == report.end()
               ? "the copy of the system has not reported on it"
               : fmt::format("resource {}, which starts before it, {}", cause->first,
                             cause->second.last.has_failed() ? "has failed"
                                                             : "needs the node itself");
}

} // namespace

result<> note_obstacle(const std::string& state_directory, const std::string& resource,
                       const std::string& why) {
    return save_record(state_directory, resource,
                       {load_records(state_directory)[resource].last, unix_ms(), why, {}});
}

result<> supervise(const std::string& state_directory, const std::string& resource,
                   const std::string& check) {
    supervisor one(resource, check);
    auto report = one.run();
    if (!report || (report->contains(resource) && !report->at(resource).obstacle.empty())) {
        return note_obstacle(state_directory, resource,
                             report ? report->at(resource).obstacle : report.error().text());
    }
    const std::int64_t now = unix_ms();
    result<> done;
    for (const auto& [name, its] : *report) {
        if (!is_primary_here(name) || its.last.has_failed()) {
            done = done.and_then([&, &name = name, &its = its] {
                return save_record(state_directory, name, {its.last, now, {}, one.resources()});
            });
        }
    }
    if (report->contains(resource)) {
        return done;
    }
    return save_record(state_directory, resource,
                       {load_records(state_directory)[resource].last, now, why_not_reached(*report),
                        one.resources()});
}

} // namespace lockstep::rehearsal
