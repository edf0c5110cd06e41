// The work of lockstep-facts: examines all services of this node, and prints the answers.
//
// One look at /proc serves all services, and the pause after it grows with the processor time that
// it took. Between two looks, the write_watch reports each new file at once.
#pragma once

#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "daemon/services/facts/hang_watch.hpp"
#include "daemon/services/facts/inquiry.hpp"
#include "daemon/services/facts/listeners.hpp"
#include "daemon/services/facts/outside_writes.hpp"
#include "daemon/services/facts/service_lookup.hpp"
#include "daemon/services/facts/service_members.hpp"
#include "daemon/services/facts/write_watch.hpp"

namespace lockstep::facts {

class examiner {
public:
    // `memory_file` keeps the outside_writes for the next run of the program, and exists only while
    // there are some.
    examiner(qb_loop_t* loop, std::string memory_file, std::function<void(const answers&)> changed);

    void ask(const question& asked);

private:
    using clock = std::chrono::steady_clock;

    // What one look has seen of a service's processes.
    struct processes {
        std::map<std::string, start_time> oldest; // by owner
        std::set<ino_t> sockets;
    };
    struct service {
        service(qb_loop_t* loop, std::function<void()> changed)
            : lookup(loop, std::move(changed)), hangs(loop) {}

        subject is;
        service_lookup lookup;
        hang_watch hangs;
        processes seen;
        resource_names resources; // those of `is`, and those that its steps mount
        std::vector<std::string> data_paths_outside;
        std::map<std::string, std::string> other_resources; // by the path of a file on one
        // A service may open its files there only now and then, so a mount stays listed.
        std::set<std::string> network_mounts;
        std::optional<clock::time_point> deaf_since; // nothing listens at one of its addresses
        answer of_last_look;                         // without the state that lies outside
        std::optional<answer> told;
    };
    // The writer may rename the file just after it has closed it.
    struct held_file {
        owned_fd file;
        process writer;
        std::vector<owner> owners;
        clock::time_point since;
    };

    void look_within(clock::duration time);
    void look();
    static resource_names resources_of(const subject& service, storage_map& storages);
    void look_at_processes(storage_map& storages);
    void adopt(const std::map<pid_t, std::vector<process>>& servers, storage_map& storages);
    void take(const process& member, const open_files& files, const std::vector<owner>& owners);
    void written(const std::string& path, const process& writer, owned_fd file);
    static bool was_running(const service& its, const std::string& unit, const process& writer);
    bool note(const file_evidence& file, const process& writer, const std::vector<owner>& owners);
    void follow_renames();
    void review_files(const std::string& resource, service& its, storage_map& storages);
    static void review_needs(service& its, storage_map& storages);
    void review_addresses(service& its, const std::vector<listener>& listeners, int proc);
    bool is_socket_of(const service& its, const listener& socket) const;
    bool may_be_kernel_socket_of(const service& its, const listener& socket, int proc);
    void tell();

    qb_loop_t* const loop_;
    const std::string memory_file_;
    const std::function<void(const answers&)> changed_;
    std::string stored_;
    outside_writes writes_;
    std::map<std::string, service> services_;
    std::optional<service_members> members_;
    std::optional<write_watch> watch_;
    std::map<std::string, held_file> held_;
    std::optional<std::set<ino_t>> sockets_of_all_; // of this look, if it has needed them
    clock::time_point due_at_ = clock::time_point::max();
    clock::time_point rests_until_;
    daemon::loop_timer next_look_;
    daemon::loop_timer next_tell_;
};

} // namespace lockstep::facts
