#include "kernel/replica/outcome.hpp"

#include <utility>

namespace lockstep::replica {

outcome refused(int code, std::string text, std::string remedy) {
    outcome out;
    out.ok = false;
    out.code = code;
    out.text = std::move(text);
    out.remedy = std::move(remedy);
    return out;
}

outcome no_such_volume() {
    return refused(127, "Device minor not allocated", "create it first: drbdsetup new-minor");
}

outcome no_disk() {
    return refused(138, "Device does not have a disk-config", "attach the disk first");
}

} // namespace lockstep::replica
