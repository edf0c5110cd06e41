#include "daemon/cli/transfer/block_digests.hpp"

#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <atomic>
#include <future>
#include <random>
#include <string>
#include <thread>

namespace lockstep::transfer {

namespace {

constexpr std::size_t threads_max = 8;
// One read stays in the processor's cache until it is hashed.
constexpr std::size_t blocks_per_read = 8;
// A thread reads so much in sequence, which lets the kernel read ahead.
constexpr std::size_t blocks_per_share = 32 * blocks_per_read;

} // namespace

block_digests::block_digests() : seed_(std::random_device()()) {}

std::uint64_t block_digests::of(std::string_view block) const {
    return XXH3_64bits_withSeed(block.data(), block.size(), seed_);
}

std::vector<bool> block_digests::unchanged(int file, std::size_t first_block,
                                           std::span<const std::uint64_t> known) const {
    std::vector<char> is_same(known.size()); // threads cannot share a vector of bool
    const auto compare = [&](std::string& buffer, std::size_t from) {
        const ssize_t got = ::pread(file, buffer.data(), buffer.size(),
                                    static_cast<off_t>((first_block + from) * digest_block_bytes));
        std::string_view rest(buffer.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
        for (std::size_t at = from; at < known.size() && rest.size() >= digest_block_bytes; ++at) {
            is_same[at] = of(rest.substr(0, digest_block_bytes)) == known[at] ? 1 : 0;
            rest.remove_prefix(digest_block_bytes);
        }
    };
    std::atomic<std::size_t> next = 0;
    const auto work = [&] {
        std::string buffer(blocks_per_read * digest_block_bytes, '\0');
        for (std::size_t share = next.fetch_add(blocks_per_share); share < known.size();
             share = next.fetch_add(blocks_per_share)) {
            const std::size_t end = std::min(share + blocks_per_share, known.size());
            for (std::size_t from = share; from < end; from += blocks_per_read) {
                compare(buffer, from);
            }
        }
    };
    const std::size_t threads = std::min<std::size_t>(
        {std::thread::hardware_concurrency(), known.size() / blocks_per_share, threads_max});
    std::vector<std::future<void>> others;
    while (others.size() + 1 < threads) {
        // If no thread can be started, this one does all the work.
        others.push_back(std::async(std::launch::async | std::launch::deferred, work));
    }
    work();
    others.clear(); // waits for them
    return {is_same.begin(), is_same.end()};
}

} // namespace lockstep::transfer
