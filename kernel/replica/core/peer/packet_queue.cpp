#include "kernel/replica/core/peer/packet_queue.hpp"

#include <algorithm>

#include "kernel/replica/core/peer/sent_writes.hpp"

namespace lockstep::replica {

void outgoing_packet::reset() {
    head_size = 0;
    data = nullptr;
    data_size = 0;
    hold.reset();
    write = nullptr;
}

void packet_queue::push(outgoing_packet& packet) {
    if (has_train_) {
        behind_train_.push_back(packet);
    } else {
        append(packet);
    }
}

void packet_queue::push_to_train(outgoing_packet& packet) {
    has_train_ = true;
    append(packet);
}

void packet_queue::end_train() {
    has_train_ = false;
    while (outgoing_packet* packet = behind_train_.pop_front()) {
        append(*packet);
    }
}

void packet_queue::append(outgoing_packet& packet) {
    LOCKSTEP_CHECK(packet.head_size > 0 && packet.head_size <= outgoing_packet::head_bytes_max);
    bytes_ += packet.size();
    queue_.push_back(packet);
}

std::size_t packet_queue::gather(std::span<output_segment> segments) const {
    std::size_t used = 0;
    std::size_t skip = offset_;
    const auto add = [&](const std::byte* bytes, std::size_t size) {
        const std::size_t skipped = std::min(skip, size);
        skip -= skipped;
        if (size > skipped && used < segments.size()) {
            segments[used++] = {bytes + skipped, size - skipped};
        }
    };
    for (outgoing_packet* packet = queue_.front(); packet != nullptr && used < segments.size();
         packet = queue_.after(*packet)) {
        add(packet->head.data(), packet->head_size);
        add(packet->data, packet->data_size);
    }
    return used;
}

void packet_queue::sent(std::size_t bytes, sent_writes& writes) {
    LOCKSTEP_CHECK(bytes <= bytes_);
    bytes_ -= bytes;
    offset_ += bytes;
    while (outgoing_packet* packet = queue_.front()) {
        if (offset_ < packet->size()) {
            break;
        }
        offset_ -= packet->size();
        queue_.remove(*packet);
        app_request* const write = packet->write;
        pool_.give_back(*packet);
        if (write != nullptr) {
            writes.handed_over(*write);
        }
    }
}

void packet_queue::clear() {
    end_train();
    bytes_ = 0;
    offset_ = 0;
    while (outgoing_packet* packet = queue_.pop_front()) {
        pool_.give_back(*packet);
    }
}

} // namespace lockstep::replica
