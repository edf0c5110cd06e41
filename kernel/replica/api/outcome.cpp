#include "kernel/replica/api/outcome.hpp"

#include <utility>

namespace lockstep::replica {

outcome refused(int code, std::string text, std::string remedy) {
    return {false, false, code, std::move(text), std::move(remedy), {}};
}

outcome refused(const error& why) {
    return refused(why.code, why.what, why.remedy);
}

outcome no_such_volume() {
    return refused(127, "Device minor not allocated", "create it first: drbdsetup new-minor");
}

outcome no_disk() {
    return refused(138, "Device does not have a disk-config", "attach the disk first");
}

outcome outcome_of(state::verdict result) {
    outcome out;
    out.ok = result >= state::verdict::success;
    out.is_state_change = true;
    out.code = static_cast<int>(result);
    if (!out.ok) {
        out.text = state::text(result);
        out.remedy = state::remedy(result);
    }
    return out;
}

} // namespace lockstep::replica
