// A watchdog device, which resets the node unless it is fed.
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::probes {

// What the driver says, which may differ from what was asked for.
struct watchdog_facts {
    std::string device;
    std::optional<int> timeout_s; // none: unknown
    std::optional<bool> nowayout; // it cannot be disarmed; none: unknown
    bool has_magic_close = false; // it stays armed when the daemon dies

    // One sentence for the log and for status.
    std::string text() const;
    // What keeps it from working as lockstep.conf(5) describes; empty if nothing does.
    std::string defect() const;

    friend bool operator==(const watchdog_facts&, const watchdog_facts&) = default;
};

class watchdog {
public:
    explicit watchdog(std::string sysfs = "/sys") : sysfs_(std::move(sysfs)) {}
    ~watchdog() { disarm(); }
    watchdog(const watchdog&) = delete;
    watchdog& operator=(const watchdog&) = delete;

    // Arms it first, if necessary. An empty name disarms it. A device with nowayout is fed from
    // then on, whatever the name.
    result<> feed(const std::string& device);
    // Lets it expire, within seconds if the driver allows. Returns true the first time, if it is
    // armed.
    bool starve();
    bool is_starved() const { return is_starved_; }

    // None while it is not armed.
    const std::optional<watchdog_facts>& facts() const { return facts_; }

private:
    result<> arm(const std::string& device);
    void set_timeout(int seconds);
    std::optional<bool> read_nowayout() const;
    void disarm();

    const std::string sysfs_;
    owned_fd device_;
    std::optional<watchdog_facts> facts_; // there exactly while device_ is valid
    bool is_starved_ = false;
};

} // namespace lockstep::probes
