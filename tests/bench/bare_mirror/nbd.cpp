#include <sys/socket.h>

#include <algorithm>
#include <cstring>
#include <numeric>
#include <stdexcept>

#include "front_ends.hpp"

namespace lockstep::bench {
namespace {

class message {
public:
    template <class Integer>
    message& add(Integer value) {
        bytes_.resize(bytes_.size() + sizeof value);
        store_big(&bytes_[bytes_.size() - sizeof value], value);
        return *this;
    }
    void send(peer_link& to) {
        if (!bytes_.empty()) {
            parts_.push_back({bytes_.data(), bytes_.size()});
            to.send(parts_);
            bytes_.clear();
        }
    }

private:
    std::vector<std::byte> bytes_;
    std::vector<iovec> parts_;
};

// Small writes come many at a time, and are copied to where O_DIRECT can take them. The rest of a
// large one is received in place.
class session : operation {
public:
    session(ring& events, mirror& to, peer_link& client)
        : events_(events), to_(to), client_(client) {
        std::iota(free_.rbegin(), free_.rend(), 0);
        to_.on_done = [this](std::size_t slot, std::uint32_t) {
            replies_.add(reply_magic).add(0U).add(handles_.at(slot));
            free_.push_back(slot);
        };
        receive();
    }

    void run() {
        while (!has_left_ || free_.size() < mirror::slots) {
            events_.pass();
            to_.send();
            replies_.send(client_);
        }
    }

private:
    static constexpr std::uint32_t reply_magic = 0x67446698U;
    static constexpr std::size_t in_place_from = 32U << 10U;

    bool is_in_place() const { return missing_.size() >= in_place_from; }

    void receive() {
        // Behind a large write another one is likely: of that only the header.
        const std::size_t room = size_ >= in_place_from && missing_.empty()
                                     ? nbd_request_bytes - kept_
                                     : input_.size() - kept_;
        const byte_span into = is_in_place() ? missing_ : byte_span(input_).subspan(kept_, room);
        events_.start(*this, [&](io_uring_sqe* entry) {
            io_uring_prep_recv(entry, client_.socket.get(), into.data(), into.size(), 0);
        });
    }

    void done(int received) override {
        const auto count = static_cast<std::size_t>(succeeded(received, "recv"));
        has_left_ = count == 0;
        if (is_in_place()) {
            filled(count);
        } else {
            take(byte_span(input_).first(kept_ +
                                         client_.decrypt(byte_span(input_).subspan(kept_), count)));
        }
        if (!has_left_) {
            receive();
        }
    }

    void take(byte_span bytes) {
        while (!has_left_ && bytes.size() >= (missing_.empty() ? nbd_request_bytes : 1)) {
            if (missing_.empty()) {
                begin(bytes.data());
                bytes = bytes.subspan(nbd_request_bytes);
                continue;
            }
            const std::size_t count = std::min(bytes.size(), missing_.size());
            std::memcpy(missing_.data(), bytes.data(), count);
            bytes = bytes.subspan(count);
            filled(count);
        }
        std::memmove(input_.data(), bytes.data(), bytes.size());
        kept_ = bytes.size();
    }

    void begin(const std::byte* header) {
        const auto command = load_big<std::uint16_t>(header + 6);
        has_left_ = command == 2; // NBD_CMD_DISC
        if (has_left_) {
            return;
        }
        offset_ = load_big<std::uint64_t>(header + 16);
        size_ = load_big<std::uint32_t>(header + 24);
        if (command != (size_ == 0 ? nbd_flush : nbd_write) || size_ > mirror::slot_bytes ||
            free_.empty()) {
            throw std::runtime_error(
                "it takes only flushes and writes of up to 1 MiB, 64 at a time");
        }
        slot_ = free_.back();
        free_.pop_back();
        handles_.at(slot_) = load_big<std::uint64_t>(header + 8);
        missing_ = {to_.memory(slot_), size_};
        if (command == nbd_flush) {
            to_.flush(slot_);
        } else if (load_big<std::uint16_t>(header + 4) == nbd_receipt) {
            replies_.add(reply_magic).add(std::uint32_t{nbd_receipt}).add(handles_.at(slot_));
        }
    }

    void filled(std::size_t count) {
        missing_ = missing_.subspan(count);
        if (missing_.empty()) {
            to_.write(slot_, offset_, size_);
        }
    }

    ring& events_;
    mirror& to_;
    peer_link& client_;
    bool has_left_ = false;
    std::vector<std::size_t> free_ = std::vector<std::size_t>(mirror::slots);
    std::array<std::uint64_t, mirror::slots> handles_{};
    message replies_;
    std::vector<std::byte> input_ = std::vector<std::byte>(256U << 10U);
    std::size_t kept_ = 0; // of a header, at the beginning of input_
    // The write that came last, and what of it is yet to come.
    std::size_t slot_ = 0;
    std::uint64_t offset_ = 0;
    std::uint32_t size_ = 0;
    byte_span missing_;
};

} // namespace

void serve_nbd(ring& events, mirror& to, peer_link& client) {
    session(events, to, client).run();
}

} // namespace lockstep::bench
