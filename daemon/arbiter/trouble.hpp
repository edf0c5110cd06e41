// Why a node cannot run a resource, or a warning about it there. Programs look at the kind, and
// only people get the text.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace lockstep::arbiter {

struct trouble {
    // These numbers are sent. A new kind goes at the end, moves `last_trouble`, and gets a wording
    // in trouble.cpp. An older daemon takes it for `other`, and shows its `detail`.
    enum class kind : std::uint8_t {
        none,
        other, // a probe's finding, or a sentence of an older daemon; `detail` is the whole text
        // `subject` is a step of the services.
        start_failed,
        monitor_failed,
        stop_failed,
        start_in_doubt, // see daemon::service_doubt
        monitor_in_doubt,
        promotion_failed,
        demotion_failed,
        excluded,
        behind,
        distant_copy,
        incomplete_data,
        blocks_differ,
        awaits_resource, // `subject` is its name
    };
    // The engine was demoted although the services had not stopped.
    enum class force : std::uint8_t { none, after_sync, without_sync };

    kind what = kind::none;
    std::string subject{};
    std::string detail{};
    force forced = force::none;

    explicit operator bool() const { return what != kind::none; }
    bool is_in_doubt() const {
        return what == kind::start_in_doubt || what == kind::monitor_in_doubt;
    }
    std::string text() const;          // empty if there is no trouble
    std::string text_of_cause() const; // the same without the force
    std::string_view word() const;     // for `lockstep status --json`

    friend bool operator==(const trouble&, const trouble&) = default;
};

constexpr trouble::kind last_trouble = trouble::kind::awaits_resource;

std::string_view text_of(trouble::force how);

} // namespace lockstep::arbiter
