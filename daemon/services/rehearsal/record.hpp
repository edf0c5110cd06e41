// What a node keeps of its rehearsals of one resource. lockstep-rehearse writes it, and lockstepd
// and `lockstep rehearse` read it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "kernel/base/error.hpp"

namespace lockstep::rehearsal {

// Only one rehearsal runs on a node, as this unit.
constexpr const char* unit_name = "lockstep-rehearsal.service";
constexpr const char* run_directory = "/run/lockstepd/rehearsal";
// It is written after each change of a record, so that lockstepd need not watch the system disk.
constexpr const char* change_mark = "/run/lockstepd/rehearsal/changed";

// Of a rehearsal that has run to its end.
struct outcome {
    std::int64_t time_s = 0; // since 1970; 0: there was none
    std::uint32_t start_ms = 0;
    std::string failed_step{}; // empty: it has passed
    std::string problem{};
    std::string log{};
    std::vector<std::string> started{};
    std::vector<std::string> left_out{}; // the first of these steps needs the node itself

    bool has_passed() const { return time_s != 0 && failed_step.empty(); }
    bool has_failed() const { return !failed_step.empty(); }
    // The problem, and the line of the log that looks most like its cause.
    std::string cause() const;

    NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(outcome, time_s, start_ms, failed_step, problem,
                                                log, started, left_out)
};

struct record {
    outcome last{};
    std::int64_t attempt_ms = 0;         // since 1970, when the last attempt ended
    std::string obstacle{};              // why that one could not run; `last` is then older
    std::vector<std::string> together{}; // the resources of that attempt, in their order

    // An attempt without a pass is repeated sooner, so that a correction shows by itself.
    bool is_due(std::chrono::seconds interval, std::int64_t now_s) const;

    NLOHMANN_DEFINE_TYPE_INTRUSIVE_WITH_DEFAULT(record, last, attempt_ms, obstacle, together)
};

using records = std::map<std::string, record>; // by resource

constexpr std::size_t log_bytes_max = std::size_t{16} << 10U;
constexpr std::size_t records_bytes_max = std::size_t{16} << 20U;

std::string encode(const records& all);
// It masks the passwords in what the services have printed, whichever release has stored that.
result<records> decode_records(std::string_view text);

// A damaged file gives a record with an obstacle.
records load_records(const std::string& state_directory);
result<> save_record(const std::string& state_directory, const std::string& resource,
                     const record& what);
void remove_record(const std::string& state_directory, const std::string& resource);

} // namespace lockstep::rehearsal
