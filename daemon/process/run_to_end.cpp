#include "daemon/process/run_to_end.hpp"

#include <qb/qbloop.h>

namespace lockstep::daemon {

finished_program run_to_end(const program& what) {
    qb_loop_t* const loop = qb_loop_create();
    finished_program done;
    {
        child_process::hooks calls;
        calls.printed = [&](std::string_view text) { done.output += text; };
        calls.ended = [&](const child_end& end) {
            done.end = end;
            qb_loop_stop(loop);
        };
        const child_process child(loop, what, calls);
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    return done;
}

} // namespace lockstep::daemon
