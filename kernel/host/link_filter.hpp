// A stage between a link's sockets and its user. By itself it passes everything on unchanged.
#pragma once

#include "kernel/host/link_stream.hpp"

namespace lockstep::host {

class link_filter : public link_user {
public:
    explicit link_filter(link_user& user) : user_(user) {}

    void link_established(bool resolve_conflicts) override {
        reset();
        user_.link_established(resolve_conflicts);
    }
    void link_lost(replica::channel which, int error) override { user_.link_lost(which, error); }
    std::size_t receive(replica::channel which, const_byte_span bytes) override {
        return user_.receive(which, bytes);
    }
    byte_span receive_target(replica::channel which) override {
        return user_.receive_target(which);
    }
    void received_in_place(replica::channel which, std::size_t count) override {
        user_.received_in_place(which, count);
    }

    // The link was closed, and the kernel no longer uses the filter's memory.
    void reset() {
        ++resets_;
        forget_link();
    }

protected:
    link_user& user() const { return user_; }
    // The user may close the link from inside any call, which changes this number.
    std::uint64_t resets() const { return resets_; }

private:
    virtual void forget_link() = 0;

    link_user& user_;
    std::uint64_t resets_ = 0;
};

} // namespace lockstep::host
