#include "daemon/services/facts/examiner.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <ctime>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/facts/service_files.hpp"
#include "daemon/services/facts/service_findings.hpp"
#include "daemon/services/mounts/processes.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::facts {

namespace {

constexpr std::chrono::seconds look_interval{2};
constexpr std::chrono::milliseconds soon{300};
// Long enough for a rename, and for lockstepd to say that the service is being restarted.
constexpr std::chrono::seconds held_for{2};
// systemd calls a simple unit active before its server has bound a socket.
constexpr std::chrono::seconds listens_within{5};
constexpr std::size_t held_files_max = 64;

bool is_gone(const std::string& path) {
    struct stat ignored {};
    return ::lstat(path.c_str(), &ignored) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

// overlayfs reports each write a second time, on a mount of its upper layer that no table lists.
bool is_on_listed_mount(const std::string& link, pid_t writer) {
    const owned_fd proc(::open("/proc", O_RDONLY | O_DIRECTORY | O_CLOEXEC));
    const auto mount = mounts::mount_at(proc.get(), AT_FDCWD, link).value_or(0);
    return std::ranges::any_of(
        std::array{std::to_string(writer), std::string("self")}, [&](const std::string& each) {
            const auto table = mounts::read_mount_table(proc.get(), each);
            return table && std::ranges::count(*table, mount, &mounts::mount_entry::id) != 0;
        });
}

} // namespace

examiner::examiner(qb_loop_t* loop, std::string memory_file,
                   std::function<void(const answers&)> changed)
    : loop_(loop), memory_file_(std::move(memory_file)), changed_(std::move(changed)),
      stored_(read_file_unchanged(memory_file_).value_or("")), writes_(stored_),
      next_look_(loop, [this] { look(); }), next_tell_(loop, [this] { tell(); }) {}

void examiner::ask(const question& asked) {
    std::erase_if(services_, [&](const auto& each) { return !asked.contains(each.first); });
    for (const auto& [resource, wanted] : asked) {
        service& its =
            services_.try_emplace(resource, loop_, [this] { look_within({}); }).first->second;
        if (its.is != wanted) {
            its.is = wanted;
            its.lookup.begin(wanted, asked.size());
        }
    }
    if (std::ranges::all_of(asked, [](const auto& each) {
            return each.second.units.empty() && each.second.instances.empty();
        })) {
        watch_.reset();
    } else if (!watch_) {
        watch_.emplace(loop_, [this](const std::string& path, const process& writer,
                                     owned_fd file) { written(path, writer, std::move(file)); });
    }
    look_within({});
}

void examiner::look_within(clock::duration time) {
    const auto now = clock::now();
    due_at_ = std::min(due_at_, std::max(now + time, rests_until_));
    next_look_.set(std::max(due_at_ - now, clock::duration{}));
}

void examiner::look() {
    const std::clock_t began = std::clock();
    auto storages = storage_map::read();
    if (storages && watch_) {
        watch_->follow(*storages);
    }
    // The sockets come first, so that the process of each is found afterwards.
    const bool has_address = std::ranges::any_of(
        services_, [](const auto& each) { return !each.second.is.addresses.empty(); });
    const auto listeners = has_address ? read_listeners() : std::vector<listener>{};
    sockets_of_all_.reset();
    if (storages) {
        look_at_processes(*storages);
    }
    follow_renames();
    bool is_unsettled = !held_.empty();
    for (auto& [resource, its] : services_) {
        its.of_last_look = {its.is.serial, its.lookup.problem(), {}};
        if (!storages) {
            its.of_last_look.unexamined = storages.error().what;
            continue;
        }
        its.of_last_look.findings = findings_of_mounts(its.is, *storages);
        std::ranges::copy(its.hangs.look(its.is, *storages),
                          std::back_inserter(its.of_last_look.findings));
        review_files(resource, its, *storages);
        review_needs(its, *storages);
        if (listeners) {
            review_addresses(its, *listeners, storages->proc());
        } else if (!its.is.addresses.empty()) {
            its.of_last_look.unexamined = listeners.error().what;
        }
        is_unsettled |= its.deaf_since && clock::now() < *its.deaf_since + listens_within;
    }
    tell();
    const auto took =
        std::chrono::microseconds((std::clock() - began) * 1'000'000 / CLOCKS_PER_SEC);
    rests_until_ = clock::now() + 4 * took;
    due_at_ = clock::time_point::max();
    look_within(std::max<clock::duration>(is_unsettled ? soon : look_interval, 30 * took));
}

resource_names examiner::resources_of(const subject& service, storage_map& storages) {
    resource_names all = service.resources;
    for (const std::string& directory : service.mounts) {
        // A bind mount shows a directory that another service may unmount.
        if (const auto* const mount = storages.mount_on(directory);
            mount != nullptr && mount->root == "/") {
            all.merge(storages.of_mount(*mount).resources);
        }
    }
    return all;
}

void examiner::look_at_processes(storage_map& storages) {
    members_.emplace();
    for (auto& [resource, its] : services_) {
        members_->add(resource, its.lookup.units(), its.is.instances, its.lookup.data().processes);
        its.resources = resources_of(its.is, storages);
        its.seen = {};
    }
    std::map<pid_t, std::vector<process>> unmarked;
    for (const pid_t pid : watch_ ? mounts::all_processes(storages.proc()) : std::vector<pid_t>{}) {
        const auto member = pid > 1 ? read_process(pid) : std::nullopt;
        if (!member) {
            continue;
        }
        const auto owners = members_->owners_of(*member);
        for (const owner& each : owners) {
            take(*member, open_files_of(pid, storages, services_.at(each.resource).resources),
                 {each});
        }
        if (const pid_t server = owners.empty() ? members_->unmarked_server_of(*member) : 0;
            server != 0) {
            unmarked[server].push_back(*member);
        }
    }
    adopt(unmarked, storages);
}

// A server belongs to the services whose mounts it uses. If it uses none, it may be the server of
// any service that has no other process.
void examiner::adopt(const std::map<pid_t, std::vector<process>>& servers, storage_map& storages) {
    if (servers.empty()) {
        return;
    }
    std::multimap<dev_t, std::string> mounted;
    std::set<std::string> without_process;
    for (const auto& [resource, its] : services_) {
        for (const std::string& directory : its.is.mounts) {
            if (struct stat found{}; !its.is.instances.empty() &&
                                     storages.mount_on(directory) != nullptr &&
                                     ::stat(directory.c_str(), &found) == 0) {
                mounted.emplace(found.st_dev, resource);
            }
        }
        if (!its.is.instances.empty() && its.seen.oldest.empty()) {
            without_process.insert(resource);
        }
    }
    std::map<pid_t, std::set<std::string>> users; // the resources whose mounts a server uses
    for (const auto& [server, members] : servers) {
        for (const process& member : members) {
            const open_files its = open_files_of(member.pid, storages);
            for (const auto& [device, resource] : mounted) {
                if (its.file_systems.contains(device)) {
                    users[server].insert(resource);
                    without_process.erase(resource);
                }
            }
        }
    }
    for (const auto& [server, members] : servers) {
        for (const std::string& resource :
             users.contains(server) ? users[server] : without_process) {
            members_->adopt(server, resource);
            for (const process& member : members) {
                take(member, open_files_of(member.pid, storages, services_.at(resource).resources),
                     {{resource, "", false}});
            }
        }
    }
}

void examiner::take(const process& member, const open_files& files,
                    const std::vector<owner>& owners) {
    for (const owner& each : owners) {
        processes& seen = services_.at(each.resource).seen;
        start_time& oldest = seen.oldest.try_emplace(each.name, member.started).first->second;
        oldest = std::min(oldest, member.started);
        seen.sockets.insert(files.sockets.begin(), files.sockets.end());
        services_.at(each.resource)
            .network_mounts.insert(files.network_mounts.begin(), files.network_mounts.end());
    }
    for (const file_evidence& each : files.written) {
        note(each, member, owners);
    }
}

bool examiner::was_running(const service& its, const std::string& unit, const process& writer) {
    const auto oldest = its.seen.oldest.find(unit);
    return its.is.is_running && oldest != its.seen.oldest.end() &&
           oldest->second <= writer.started &&
           read_process(oldest->second.pid).value_or(process{}).started == oldest->second;
}

// True: the file holds state of one of the owners.
bool examiner::note(const file_evidence& file, const process& writer,
                    const std::vector<owner>& owners) {
    bool is_state = false;
    for (const owner& each : owners) {
        const auto its = services_.find(each.resource);
        if (its == services_.end() || (each.is_named && !file.is_visible) ||
            class_of(file, its->second.is.local_files) != file_class::state) {
            continue;
        }
        is_state = true;
        const bool is_confirmed = !each.is_unit || was_running(its->second, each.name, writer);
        if (writes_.note(each.resource, file.path,
                         {each.name, each.is_unit, writer.started, writer.name, file.is_visible,
                          is_confirmed})) {
            is_confirmed ? next_tell_.set({}) : look_within({});
        }
    }
    return is_state;
}

void examiner::written(const std::string& path, const process& writer, owned_fd file) {
    if (!members_) {
        return;
    }
    members_->forget_processes();
    auto owners = members_->owners_of(writer);
    if (owners.empty()) {
        return;
    }
    const std::string link = fmt::format("/proc/self/fd/{}", file.get());
    const file_evidence seen{.path = path, .is_visible = is_visible(link, path)};
    // is_visible() cannot judge a file that has just been renamed.
    if ((!seen.is_visible || link_target(link) != path) && !is_on_listed_mount(link, writer.pid)) {
        return;
    }
    if (note(seen, writer, owners) && held_.size() < held_files_max) {
        held_.insert_or_assign(path,
                               held_file{std::move(file), writer, std::move(owners), clock::now()});
    }
}

void examiner::follow_renames() {
    if (watch_) {
        watch_->drain();
    }
    for (const auto& [path, each] : held_) {
        if (const auto now = path_with_content(each.file.get()); now && *now != path) {
            const std::string link = fmt::format("/proc/self/fd/{}", each.file.get());
            note({.path = *now, .is_visible = is_visible(link, *now)}, each.writer, each.owners);
        }
    }
    std::erase_if(held_,
                  [](const auto& each) { return clock::now() > each.second.since + held_for; });
}

void examiner::review_files(const std::string& resource, service& its, storage_map& storages) {
    const bool is_standby = its.is.units.empty() && its.is.instances.empty();
    const auto has_ended = [&](const outside_write& write) {
        return is_standby || (its.is.is_running && was_restarted(write, its.seen.oldest));
    };
    std::erase_if(writes_.of(resource), [&](const auto& each) {
        const auto& [path, write] = each;
        if (is_declared_local(path, its.is.local_files) ||
            (!write.is_confirmed && has_ended(write))) {
            return true;
        }
        if (held_.contains(path)) {
            return false; // its writer may be newer than this look, or about to rename it
        }
        // Nothing but the end of the writer can be known about a file that is not visible.
        return write.is_visible
                   ? is_gone(path) ||
                         storages.of_path(path).for_service(its.resources) == storage::replicated
                   : has_ended(write);
    });
    its.other_resources.clear();
    const auto locate = [&](const std::string& path) {
        location place = storages.of_path(path);
        for (const std::string& each : place.resources) {
            if (!its.resources.contains(each)) {
                its.other_resources.emplace(path, each);
            }
        }
        return place;
    };
    for (auto& [path, write] : writes_.of(resource)) {
        write.is_confirmed |= its.is.is_running && !held_.contains(path);
        locate(path);
    }
    its.data_paths_outside.clear();
    for (const std::string& path : its.lookup.data().paths) {
        const std::string target = final_target(path);
        const location place = locate(target);
        if (place.is == storage::shared) {
            its.network_mounts.insert(place.network_mount);
        }
        if (class_of_data_path(path, place.for_service(its.resources), its.is.local_files) ==
            file_class::state) {
            its.data_paths_outside.push_back(target);
        }
    }
}

// A network file system that a step mounts comes to the next node by that step.
void examiner::review_needs(service& its, storage_map& storages) {
    its.of_last_look.needs = its.lookup.data().needs;
    if (its.network_mounts.empty()) {
        return;
    }
    std::set<std::string> still_used;
    for (const mounts::mount_entry& each : storages.mounts()) {
        const std::string name = storages.of_mount(each).network_mount;
        if (its.network_mounts.contains(name) &&
            !is_declared_local(each.target, its.is.local_files) &&
            std::ranges::none_of(its.is.mounts, [&each](const std::string& directory) {
                return mounts::real_path(directory) == each.target;
            })) {
            still_used.insert(name);
            its.of_last_look.needs.insert("mount " + name);
        }
    }
    its.network_mounts = std::move(still_used);
}

bool examiner::is_socket_of(const service& its, const listener& socket) const {
    const auto listens = [&socket](const service& each) {
        return each.seen.sockets.contains(socket.inode) ||
               each.lookup.units().ports.contains(socket.port);
    };
    return listens(its) ||
           (!its.is.group.empty() && std::ranges::any_of(services_, [&](const auto& each) {
               return each.second.is.group == its.is.group && listens(each.second);
           }));
}

// No process has the socket of a server in the kernel, and the step that starts it has no process.
bool examiner::may_be_kernel_socket_of(const service& its, const listener& socket, int proc) {
    const auto is_idle = [&its](const std::string& each) {
        return !its.seen.oldest.contains(each);
    };
    if (std::ranges::none_of(its.is.units, is_idle) &&
        std::ranges::none_of(its.is.instances, is_idle)) {
        return false;
    }
    if (!sockets_of_all_) {
        sockets_of_all_.emplace();
        for (const pid_t pid : mounts::all_processes(proc)) {
            sockets_of_all_->merge(sockets_of(pid));
        }
    }
    return !sockets_of_all_->contains(socket.inode);
}

void examiner::review_addresses(service& its, const std::vector<listener>& listeners, int proc) {
    // Without a process or a socket unit nothing tells who is meant to listen.
    const bool is_known =
        its.is.is_running && (!its.seen.oldest.empty() || !its.lookup.units().ports.empty());
    const auto deaf = std::ranges::find_if(its.is.addresses, [&](const std::string& address) {
        const auto is_own = [&](const listener& each) {
            return is_socket_of(its, each) && each.accepts(address);
        };
        const auto is_kernels = [&](const listener& each) {
            return each.accepts(address) && may_be_kernel_socket_of(its, each, proc);
        };
        return is_known && !its.lookup.data().listening.contains(address) &&
               std::ranges::none_of(listeners, is_own) &&
               std::ranges::none_of(listeners, is_kernels);
    });
    if (deaf == its.is.addresses.end()) {
        its.deaf_since.reset();
        return;
    }
    its.deaf_since = its.deaf_since.value_or(clock::now());
    if (clock::now() >= *its.deaf_since + listens_within) {
        its.of_last_look.findings.push_back(finding_of_address(its.is, *deaf));
    } else {
        its.of_last_look.unexamined = fmt::format("the service does not listen at {} yet", *deaf);
    }
}

void examiner::tell() {
    next_tell_.cancel();
    answers changed;
    for (auto& [resource, its] : services_) {
        answer now = its.of_last_look;
        now.unexamined = daemon::printable_line(daemon::cut_at_word(now.unexamined, 296));
        outside_writes::by_path files = writes_.of(resource);
        std::erase_if(files, [](const auto& each) { return !each.second.is_confirmed; });
        for (const auto& each :
             {finding_of_state(its.is, its.data_paths_outside, files, its.other_resources),
              finding_of_report(its.is, its.lookup.data())}) {
            if (each) {
                now.findings.insert(now.findings.begin(), *each);
            }
        }
        if (std::exchange(its.told, now) != now) {
            changed[resource] = std::move(now);
        }
    }
    if (!changed.empty()) {
        changed_(changed);
    }
    // After a failure, such as a full disk, the next call tries again.
    if (std::string text = writes_.text();
        text != stored_ && (text.empty() ? ::unlink(memory_file_.c_str()) == 0 || errno == ENOENT
                                         : replace_file(memory_file_, text).has_value())) {
        stored_ = std::move(text);
    }
}

} // namespace lockstep::facts
