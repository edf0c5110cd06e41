// Writes go to the disk and to the peers, and end when all have them. A peer is an NBD server
// that needs no negotiation.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "kernel/base/bytes.hpp"
#include "kernel/base/owned_fd.hpp"
#include "link.hpp"
#include "ring.hpp"

namespace lockstep::bench {

constexpr std::size_t nbd_request_bytes = 28;
constexpr std::size_t nbd_reply_bytes = 16;
constexpr std::uint16_t nbd_write = 1;
constexpr std::uint16_t nbd_flush = 3;
// Not NBD's: a flag of a write that asks for a receipt, and the status of that additional reply.
constexpr std::uint16_t nbd_receipt = 0x8000;

class mirror {
public:
    static constexpr std::size_t slots = 64;
    static constexpr std::size_t slot_bytes = 1U << 20U;

    mirror(ring& events, owned_fd disk, std::vector<peer_link> peers);
    ~mirror();
    mirror(const mirror&) = delete;
    mirror& operator=(const mirror&) = delete;

    std::uint64_t size_bytes() const;
    std::byte* memory(std::size_t slot) const { return memory_ + slot * slot_bytes; }
    void write(std::size_t slot, std::uint64_t offset, std::uint32_t size);
    void read(std::size_t slot, std::uint64_t offset, std::uint32_t size);
    void flush(std::size_t slot);
    // At the end of a pass: what it has brought leaves together.
    void send();

    // After so many writes a flush begins, for which nobody waits; 0: never.
    unsigned flush_interval = 0;
    // The local write begins only when all peers have said that they know of it.
    bool awaits_receipts = false;
    std::function<void(std::size_t slot, std::uint32_t size)> on_done;

private:
    struct request : operation {
        mirror* of = nullptr;
        std::uint32_t size = 0;
        std::size_t awaited = 0;
        std::size_t awaited_receipts = 0;
        std::array<std::byte, nbd_request_bytes> header{};

        void done(int result) override;
    };

    struct peer : operation {
        mirror* of = nullptr;
        peer_link connection;
        std::vector<iovec> unsent;
        std::array<std::byte, slots * nbd_reply_bytes> replies{};
        std::size_t replies_bytes = 0;

        void receive_replies();
        void done(int received) override;
    };

    struct background_flush : operation {
        void done(int result) override { succeeded(result, "fdatasync"); }
    };

    void replicate(std::uint16_t command, std::size_t slot, std::uint64_t offset,
                   std::uint32_t size);
    void write_locally(std::size_t slot);
    void one_has_it(request& write);

    ring& events_;
    owned_fd disk_;
    std::vector<peer> peers_;
    std::byte* memory_;
    std::array<request, slots> requests_;
    background_flush flush_;
    std::uint64_t writes_ = 0;
};

} // namespace lockstep::bench
