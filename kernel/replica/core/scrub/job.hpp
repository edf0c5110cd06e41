// Compares a range on all disks that are in sync, and repairs the blocks that a majority agrees on.
//
// Each chunk is first hashed without a lock, so the application does not wait. Only if the hashes
// differ does the job lock the chunk against writes, wait for those in flight, and hash it again.
#pragma once

#include "kernel/replica/api/scrub_totals.hpp"
#include "kernel/replica/core/scrub/participants.hpp"

namespace lockstep::replica::scrub {

struct task {
    std::uint64_t start_sector = 0;
    std::uint64_t stop_sector = ~std::uint64_t{0};
    // In a pair: only chunks with marks are visited, and this side gets the other's blocks.
    enum class side : std::uint8_t { neither, own, peer } loser = side::neither;
};

class job {
public:
    job(volume& target, const task& what, on_scrubbed done);
    ~job();
    job(const job&) = delete;
    job& operator=(const job&) = delete;

    // `from` is null for the local disk. This only takes a note for proceed().
    void answered(const peer_volume* from, const wire::scrub_reply& reply, buffer_ref block);
    // Runs at the end of each event. False: the job has ended.
    bool proceed();

private:
    enum class phase : std::uint8_t { idle, hashing, locking, judging, fetching };
    struct chunk {
        phase now = phase::idle;
        wire::scrub_request range;
        std::uint64_t awaited = 0;              // a bit for each index of copies_
        std::vector<wire::scrub_reply> replies; // by that index
        interval_set::node lock;
        std::uint32_t block = 0; // that is being repaired
        buffer_ref good_data;
    };

    bool step(chunk& each);
    bool begin(chunk& each);
    void ask(std::size_t copy, const wire::scrub_request& what);
    void hash_all(chunk& each, std::uint8_t op);
    std::optional<std::size_t> good_copy(const chunk& each) const;
    void judge(chunk& each);
    void overwrite_others(chunk& each);
    void record_result(const chunk& each);
    void unlock(chunk& each);
    std::uint32_t node_id_of(std::size_t copy) const;
    void end();

    volume& target_;
    resource_context& context_;
    task left_;
    const participants participants_;
    std::vector<peer_volume*> copies_; // the peers, then null for the local disk
    std::array<chunk, 16> chunks_;
    totals totals_;
    std::string failure_;
    timer deadline_;
    on_scrubbed done_;
};

} // namespace lockstep::replica::scrub
