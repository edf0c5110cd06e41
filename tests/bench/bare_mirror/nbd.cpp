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
    void send(int socket) {
        if (!bytes_.empty()) {
            parts_.push_back({bytes_.data(), bytes_.size()});
            send_all(socket, parts_);
            bytes_.clear();
        }
    }

private:
    std::vector<std::byte> bytes_;
    std::vector<iovec> parts_;
};

std::vector<std::byte> receive_all(int socket, std::size_t size) {
    std::vector<std::byte> bytes(size);
    if (size != 0 && recv(socket, bytes.data(), size, MSG_WAITALL) != static_cast<ssize_t>(size)) {
        throw std::runtime_error("the client has left during the negotiation");
    }
    return bytes;
}

// Small writes come many at a time, and are copied to where O_DIRECT can take them. The rest of a
// large one is received in place.
class session : operation {
public:
    session(ring& events, mirror& to, int client) : events_(events), to_(to), client_(client) {
        std::iota(free_.rbegin(), free_.rend(), 0);
        to_.on_written = [this](std::size_t slot, std::uint32_t) {
            replies_.add(0x67446698U).add(0U).add(handles_.at(slot));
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
    static constexpr std::size_t in_place_from = 32U << 10U;

    bool is_in_place() const { return missing_.size() >= in_place_from; }

    void receive() {
        // Behind a large write another one is likely: of that only the header.
        const std::size_t room = size_ >= in_place_from && missing_.empty()
                                     ? nbd_request_bytes - kept_
                                     : input_.size() - kept_;
        const byte_span into = is_in_place() ? missing_ : byte_span(input_).subspan(kept_, room);
        events_.start(*this, [&](io_uring_sqe* entry) {
            io_uring_prep_recv(entry, client_, into.data(), into.size(), 0);
        });
    }

    void done(int received) override {
        const auto count = static_cast<std::size_t>(succeeded(received, "recv"));
        has_left_ = count == 0;
        if (is_in_place()) {
            filled(count);
        } else {
            take(byte_span(input_).first(kept_ + count));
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
        if (command != 1 || size_ == 0 || size_ > mirror::slot_bytes || free_.empty()) {
            throw std::runtime_error("it takes only writes: of 1 MiB at most, and 64 at a time");
        }
        slot_ = free_.back();
        free_.pop_back();
        handles_.at(slot_) = load_big<std::uint64_t>(header + 8);
        missing_ = {to_.memory(slot_), size_};
    }

    void filled(std::size_t count) {
        missing_ = missing_.subspan(count);
        if (missing_.empty()) {
            to_.write(slot_, offset_, size_);
        }
    }

    ring& events_;
    mirror& to_;
    int client_;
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

void negotiate_nbd(int client, std::uint64_t size_bytes) {
    constexpr std::uint64_t server_magic = 0x4e42444d41474943;
    constexpr std::uint64_t option_magic = 0x49484156454f5054;
    constexpr std::uint64_t reply_magic = 0x3e889045565a9;
    constexpr std::uint16_t fixed_newstyle = 1;
    constexpr std::uint32_t option_go = 7;
    constexpr std::uint32_t reply_ack = 1;
    constexpr std::uint32_t reply_info = 3;
    constexpr std::uint32_t reply_unsupported = 0x80000001;
    constexpr std::uint16_t info_export = 0;
    constexpr std::uint16_t has_flags = 1;
    message out;
    out.add(server_magic).add(option_magic).add(fixed_newstyle).send(client);
    receive_all(client, 4);
    for (std::uint32_t option = 0; option != option_go;) {
        const auto header = receive_all(client, 16);
        option = load_big<std::uint32_t>(&header[8]);
        receive_all(client, load_big<std::uint32_t>(&header[12]));
        if (option == option_go) {
            out.add(reply_magic).add(option).add(reply_info).add(12U);
            out.add(info_export).add(size_bytes).add(has_flags);
        }
        out.add(reply_magic).add(option).add(option == option_go ? reply_ack : reply_unsupported);
        out.add(0U).send(client);
    }
}

void serve_nbd(ring& events, mirror& to, int client) {
    session(events, to, client).run();
}

} // namespace lockstep::bench
