// Writes the ledger's state to the disk, one store at a time. Changes that are made during a store
// go into the next one together. Sans I/O.
#pragma once

#include <functional>
#include <utility>

#include "daemon/arbiter/record.hpp"

namespace lockstep::arbiter {

class ledger_writer {
public:
    using store_call = std::function<void(const ledger_state&)>;

    // `state` must outlive this object. The disk holds it at present.
    ledger_writer(const ledger_state& state, store_call store)
        : state_(state), store_(std::move(store)), written_(state) {}

    void save() {
        is_behind_ = true;
        catch_up();
    }
    // Begins a store if the state has changed and none is under way.
    void catch_up() {
        if (is_behind_ && !is_storing_) {
            is_behind_ = false;
            is_storing_ = true;
            written_ = state_;
            store_(written_);
        }
    }
    void stored() { is_storing_ = false; }
    void failed() {
        is_storing_ = false;
        is_behind_ = true;
    }

    // What the store under way, or the last one, holds.
    const ledger_state& written() const { return written_; }

private:
    const ledger_state& state_;
    const store_call store_;
    ledger_state written_;
    bool is_storing_ = false;
    bool is_behind_ = false;
};

} // namespace lockstep::arbiter
