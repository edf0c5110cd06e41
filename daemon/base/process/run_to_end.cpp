#include "daemon/base/process/run_to_end.hpp"

#include <optional>

#include <qb/qbloop.h>

namespace lockstep::daemon {

finished_program run_to_end(const program& what, std::size_t output_bytes_max) {
    qb_loop_t* const loop = qb_loop_create();
    finished_program done;
    bool is_cut = false;
    {
        std::optional<child_process> child;
        child_process::hooks calls;
        calls.printed = [&](std::string_view text) {
            if (done.output.size() + text.size() > output_bytes_max) {
                is_cut = true;
                child->kill();
            } else if (!is_cut) {
                done.output += text;
            }
        };
        calls.ended = [&](const child_end& end) {
            done.end = end;
            qb_loop_stop(loop);
        };
        child.emplace(loop, what, calls);
        qb_loop_run(loop);
    }
    qb_loop_destroy(loop);
    if (is_cut) {
        done.end = {.complaint =
                        "it printed more than " + std::to_string(output_bytes_max) + " bytes"};
    }
    return done;
}

} // namespace lockstep::daemon
