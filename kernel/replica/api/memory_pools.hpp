// The memory and the limits that the host gives to a resource. They are fixed for its life.
#pragma once

#include <cstddef>
#include <cstdint>

#include "kernel/replica/api/timers.hpp"
#include "kernel/replica/containers/buffer_pool.hpp"
#include "kernel/replica/containers/pool_memory.hpp"

namespace lockstep::replica {

// Bit N stands for the interval between two flushes that ended N flushes before the last one.
// Every second interval counts, because a journal alternates its blocks with a commit record.
constexpr std::uint8_t default_commit_pattern = 0b1010'1010;

// See core/disk/write_intent.hpp.
struct write_intent_policy {
    std::uint8_t misses = 2; // within a period, to mark a region; 0: never
    instant period = seconds(30);
    // After so many misses within a second, the log limits the application. Each further miss then
    // marks a whole group of regions, so that a large volume reaches its speed within seconds.
    std::uint32_t burst_misses = 64;
};

// See core/peer/remote_log.hpp. A crash leaves the recent extents to be compared, and the writes
// since the last flush but one.
struct remote_log_policy {
    std::uint32_t extents = 47; // a prime, so that strided writes use all of them
    // The local disk is flushed after so many writes, or sectors.
    std::uint32_t flush_writes = 8192;
    std::uint64_t flush_sectors = 128 << 11;
};

struct memory_pools {
    buffer_pool& peer; // payloads received from the peer, resync and verify
    // Parts of the application's requests under way; what is beyond waits in its front end.
    std::size_t application_requests_max = 2048;
    // What the peer and the resync may have under way here.
    std::size_t peer_requests_max = 3072;
    pool_memory* objects = nullptr; // null: the heap
    // Of each activity log, whatever al-extents says: with few a small device makes it forget.
    std::uint32_t log_slots_max = UINT32_MAX;
    write_intent_policy write_intent{};
    // So many of the 32,768 blocks of a region must be marked for range_checksums.hpp.
    std::uint32_t checksum_blocks_min = 16384;
    std::uint8_t commit_pattern = default_commit_pattern;
    remote_log_policy remote_log{};
    // A request is kept until all peers have flushed it. Behind a send buffer, the pools for that
    // grow up to so many requests.
    std::size_t buffered_requests_max = 131072;
};

} // namespace lockstep::replica
