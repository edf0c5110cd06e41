#include "kernel/replica/core/application/commit_predictor.hpp"

#include <utility>

namespace lockstep::replica {

void commit_predictor::write_begins(bool as_commit) {
    coverage_ = as_commit ? coverage::pending : coverage::unknown;
    ++writes_;
    ++open_;
}

bool commit_predictor::flush_begins() {
    const std::uint64_t writes = std::exchange(writes_, 0);
    if (writes != 0) {
        history_ = static_cast<std::uint8_t>(history_ << 1U | (writes == 1 ? 1U : 0U));
    }
    if (writes == 1 && coverage_ == coverage::complete) {
        return false;
    }
    coverage_ = open_++ == 0 ? coverage::pending : coverage::unknown;
    return true;
}

void commit_predictor::ended(bool has_succeeded) {
    --open_;
    coverage_ =
        has_succeeded && coverage_ == coverage::pending ? coverage::complete : coverage::unknown;
}

} // namespace lockstep::replica
