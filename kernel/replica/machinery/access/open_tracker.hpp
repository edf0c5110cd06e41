// Finds out when a device is closed. The kernel reports neither an open nor a close to user space,
// so a device counts as open from its first request until a probe finds it closed. The kernel drops
// a device's page cache at the last close.
#pragma once

#include <string_view>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/core/parts.hpp"

namespace lockstep::replica {

class open_tracker {
public:
    explicit open_tracker(resource_context& context);

    void note_open(volume& target);
    void note_closed(volume& target);
    void make_stale(volume& target, std::string_view why);
    // On a Secondary: makes a cache stale if another node may have written since it was filled.
    void watch_cache(volume& target, bool allows_writer);
    bool any_in_use() const;

    // Asks for a probe of each device that may be open.
    void check();
    // On a Primary: the check also finds out whether only readers keep the devices open.
    void search_writers();
    void search_ended(volume& target, bool has_writer);
    bool has_only_readers();
    bool is_checking();
    // Without `polls`, only checks and stale devices cause probes.
    void start_probes(bool polls);
    void probe_ended(volume& target, bool is_closed, std::uint64_t bytes_read);
    static bool may_be_probe(const volume& target, const io_request& request);

private:
    void start_probe_if_due(volume& target);

    resource_context& context_;
    timer alarm_;
    instant check_ends_at_ = 0;
};

} // namespace lockstep::replica
