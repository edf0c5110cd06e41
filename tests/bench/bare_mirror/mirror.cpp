#include "mirror.hpp"

#include <sys/mman.h>
#include <sys/socket.h>

#include <cstdlib>
#include <cstring>
#include <span>
#include <stdexcept>

namespace lockstep::bench {

mirror::mirror(ring& events, owned_fd disk, std::vector<peer_link> peers)
    : events_(events), disk_(std::move(disk)), peers_(peers.size()),
      memory_(static_cast<std::byte*>(std::aligned_alloc(2U << 20U, slots * slot_bytes))) {
    madvise(memory_, slots * slot_bytes, MADV_HUGEPAGE); // where the kernel has them
    events_.register_buffer({memory_, slots * slot_bytes});
    for (request& each : requests_) {
        each.of = this;
    }
    for (std::size_t at = 0; at < peers.size(); ++at) {
        peers_[at].of = this;
        peers_[at].connection = std::move(peers[at]);
        peers_[at].receive_replies();
    }
}

mirror::~mirror() {
    std::free(memory_);
}

std::uint64_t mirror::size_bytes() const {
    return static_cast<std::uint64_t>(succeeded(lseek(disk_.get(), 0, SEEK_END), "lseek"));
}

void mirror::read(std::size_t slot, std::uint64_t offset, std::uint32_t size) {
    requests_.at(slot).size = size;
    requests_.at(slot).awaited = 1;
    events_.start(requests_.at(slot), [&](io_uring_sqe* entry) {
        io_uring_prep_read_fixed(entry, disk_.get(), memory(slot), size, offset, 0);
    });
}

void mirror::write(std::size_t slot, std::uint64_t offset, std::uint32_t size) {
    replicate(nbd_write, slot, offset, size);
    if (awaits_receipts) {
        store_big(&requests_.at(slot).header[4], nbd_receipt);
        requests_.at(slot).awaited_receipts = peers_.size();
    } else {
        write_locally(slot);
    }
    if (flush_interval != 0 && ++writes_ % flush_interval == 0) {
        events_.start(flush_, [this](io_uring_sqe* entry) {
            io_uring_prep_fsync(entry, disk_.get(), IORING_FSYNC_DATASYNC);
        });
    }
}

void mirror::write_locally(std::size_t slot) {
    request& write = requests_.at(slot);
    events_.start(write, [&](io_uring_sqe* entry) {
        io_uring_prep_write_fixed(entry, disk_.get(), memory(slot), write.size,
                                  load_big<std::uint64_t>(&write.header[16]), 0);
    });
}

void mirror::flush(std::size_t slot) {
    events_.start(requests_.at(slot), [&](io_uring_sqe* entry) {
        io_uring_prep_fsync(entry, disk_.get(), IORING_FSYNC_DATASYNC);
    });
    replicate(nbd_flush, slot, 0, 0);
}

void mirror::replicate(std::uint16_t command, std::size_t slot, std::uint64_t offset,
                       std::uint32_t size) {
    request& write = requests_.at(slot);
    write.size = size;
    write.awaited = 1 + peers_.size();
    store_big(&write.header[6], command);
    store_big<std::uint64_t>(&write.header[8], slot);
    store_big(&write.header[16], offset);
    store_big(&write.header[24], size);
    for (peer& each : peers_) {
        each.unsent.push_back({write.header.data(), write.header.size()});
        each.unsent.push_back({memory(slot), size});
    }
}

void mirror::send() {
    for (peer& each : peers_) {
        each.connection.send(each.unsent);
    }
}

void mirror::request::done(int result) {
    if (static_cast<std::uint32_t>(succeeded(result, "write")) != size) {
        throw std::runtime_error("the disk has taken a part of a write");
    }
    of->one_has_it(*this);
}

void mirror::one_has_it(request& write) {
    if (--write.awaited == 0) {
        on_done(static_cast<std::size_t>(&write - requests_.data()), write.size);
    }
}

void mirror::peer::receive_replies() {
    of->events_.start(*this, [this](io_uring_sqe* entry) {
        io_uring_prep_recv(entry, connection.socket.get(), &replies[replies_bytes],
                           replies.size() - replies_bytes, 0);
    });
}

void mirror::peer::done(int received) {
    if (succeeded(received, "recv") == 0) {
        throw std::runtime_error("the peer is gone");
    }
    auto left = std::span(replies).first(
        replies_bytes + connection.decrypt(byte_span(replies).subspan(replies_bytes),
                                           static_cast<std::size_t>(received)));
    for (; left.size() >= nbd_reply_bytes; left = left.subspan(nbd_reply_bytes)) {
        const auto slot = load_big<std::uint64_t>(&left[8]);
        if (load_big<std::uint32_t>(&left[4]) != nbd_receipt) {
            of->one_has_it(of->requests_.at(slot));
        } else if (--of->requests_.at(slot).awaited_receipts == 0) {
            of->write_locally(slot);
        }
    }
    std::memmove(replies.data(), left.data(), left.size());
    replies_bytes = left.size();
    receive_replies();
}

} // namespace lockstep::bench
