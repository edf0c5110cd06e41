// A disk with a volatile cache. What was written is seen by reads at once; it survives a crash for
// certain only when a flush that was submitted after its end has ended, or if it was written with
// FUA. At a crash each sector that is not certain keeps its last durable content or any later one,
// and each sector of a write under way may or may not have got there.
//
// Only what was ever written takes memory and time, however large the disk is.
#pragma once

#include <array>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "event_queue.hpp"
#include "kernel/base/bytes.hpp"
#include "kernel/replica/api/ports.hpp"
#include "random.hpp"

namespace lockstep::simulation {

constexpr std::size_t sector_bytes = 512;
using sector = std::array<std::byte, sector_bytes>;

struct disk_faults {
    unsigned read_error_permille = 0;
    unsigned write_error_permille = 0;
    unsigned flush_error_permille = 0;
    bool dead = false; // every request fails
    bool hung = false; // no request ends
    bool lies = false; // the next flush ends well, and makes nothing certain
    instant latency_max = 2'000'000;
    instant flush_latency = 0;    // of a flush, and of FUA; all requests have the other one too
    bool spares_metadata = false; // from the errors by permille

    bool any() const {
        return dead || hung ||
               read_error_permille + write_error_permille + flush_error_permille != 0;
    }
};

// What a broken disk or driver would do wrong: the checker has to find it.
struct disk_sabotage {
    bool ignore_flush = false;
    bool ignore_fua = false;
};

struct disk_counters {
    std::uint64_t reads = 0;
    std::uint64_t writes = 0;
    std::uint64_t fua_writes = 0; // of these
    std::uint64_t flushes = 0;
    std::uint64_t discards = 0;
    std::uint64_t zeroes = 0;
    std::uint64_t unmapping = 0; // of these, such as may free the range
};

// Who hears of the end of a request.
class disk_user {
public:
    virtual ~disk_user() = default;
    // `life`: as it was given with the request.
    virtual void disk_done(std::uint64_t life, replica::disk_request& done, int error) = 0;
};

class disk {
public:
    disk(event_queue& events, random_source& random, std::uint64_t sectors);
    ~disk();
    disk(const disk&) = delete;
    disk& operator=(const disk&) = delete;

    std::uint64_t sectors() const { return sectors_; }
    std::uint64_t flushes = 0; // that have ended
    // Another size, nobody is told; what lies beyond a smaller one is kept.
    void grow(std::uint64_t sectors);
    bool has_cache = true; // without one, each write is durable when it ends
    disk_faults faults;
    disk_sabotage sabotage;
    disk_counters counters; // requests submitted

    // `by` does not hear of it if the machine crashed meanwhile.
    void submit(replica::disk_request& request, disk_user& by, std::uint64_t life);
    // The machine loses power: requests under way are gone, the cache is lost in parts.
    void crash();
    // The program that uses it is gone: requests under way end or not, and nobody hears of it.
    void orphan();
    // Those under way end now, before their time.
    void finish_all();
    // Requests that hang go on (or fail).
    void unhang();
    // A new, empty disk of the same size in its place. Nothing may be under way.
    void replace();

    // For tools and checkers: at once, durable, without faults.
    void read_now(std::uint64_t offset, byte_span into) const;
    void write_now(std::uint64_t offset, const_byte_span from);
    // What a reader sees now, by block of 4 KiB; blocks that were never written are left out.
    using image = std::map<std::uint64_t, std::array<std::byte, 4096>>;
    image snapshot() const;
    // Nothing may be under way.
    void restore(const image& from);
    // The cache has written back by itself.
    void write_back() { harden(++stamp_); }
    // Called with something that broke the rules of a disk's use.
    std::function<void(const std::string&)> on_complaint;
    std::uint64_t writes_ended() const { return writes_ended_; }
    std::size_t under_way() const { return under_way_.size() - ended_; }
    std::uint64_t errors() const { return errors_; }
    instant last_error_at() const { return last_error_at_; }

private:
    static constexpr std::uint64_t chunk_sectors = 8;
    static constexpr std::size_t chunk_bytes = chunk_sectors * sector_bytes;
    using chunk_content = std::array<std::byte, chunk_bytes>;
    // Histories use the same memory again and again: it is not given back.
    struct kept_spare {
        void operator()(chunk_content* content) const noexcept;
    };
    using content_pointer = std::unique_ptr<chunk_content, kept_spare>;

    // What a write left in the cache for one chunk.
    struct version {
        std::uint64_t stamp;
        unsigned mask; // a bit for each sector that it wrote
        content_pointer content;
    };
    struct chunk {
        content_pointer durable;     // none: zeroes
        std::vector<version> cached; // oldest first
    };
    struct pending {
        std::uint64_t id;
        replica::disk_request* request;
        disk_user* by;
        std::uint64_t life;  // of the user
        std::uint64_t stamp; // of a flush: what was reported before it
        // What it changes; nothing of reads and flushes.
        std::uint64_t first = 0;
        std::uint64_t end = 0;
        bool ended = false;
    };
    struct released {
        void operator()(void* memory) const noexcept { std::free(memory); }
    };

    void count(const replica::disk_request& request);
    void schedule(const pending& which);
    void finish(std::uint64_t id);
    void apply(const replica::disk_request& request, bool durable, bool torn);
    void put(std::uint64_t at, unsigned mask, const std::byte* first_sector, bool durable);
    void harden(std::uint64_t stamp);
    chunk& chunk_at(std::uint64_t index);
    static std::vector<std::unique_ptr<chunk_content>>& spares();
    static content_pointer blank();
    static chunk_content& durable_part(chunk& of);
    void drop_chunks();
    void check_overlap(const pending& request);
    void forget_ended();
    void complain(const std::string& about) const;

    event_queue& events_;
    random_source& random_;
    std::uint64_t sectors_;
    std::uint64_t places_;                       // of chunks_
    std::unique_ptr<chunk*[], released> chunks_; // zeroed lazily by the C library
    std::vector<std::uint64_t> made_;            // indices of the chunks that exist
    std::vector<std::uint64_t> dirty_;           // of those with something cached
    std::vector<pending> under_way_;             // by id; those that have ended go many at a time
    std::size_t ended_ = 0;                      // of these
    std::uint64_t changed_end_ = 0;              // none of these changes anything from here on
    std::uint64_t next_id_ = 0;
    std::uint64_t stamp_ = 0;
    std::uint64_t errors_ = 0;
    instant last_error_at_ = 0;
    std::uint64_t writes_ended_ = 0;
};

} // namespace lockstep::simulation
