#include "daemon/handlers/notice.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::handlers {

notice notice_of(const occasion& what, const std::vector<std::string>& done) {
    const handler_entry& entry = entry_of(what.what);
    const std::string advice =
        fmt::format(fmt::runtime(entry.advice), what.resource, what.with_volume());
    const std::string deeds = done.empty() ? "nothing" : fmt::format("{}", fmt::join(done, "; "));
    notice made;
    made.subject = fmt::format("{}: resource {}: {}", what.node, what.resource, entry.name);
    made.line = fmt::format("{}: {}: {}; done: {}; to do: {}", entry.name, what.place(),
                            entry.happened, deeds, advice);
    made.text = fmt::format("Node {}, {}.\n\n"
                            "What has happened: {}.\n"
                            "What was done: {}.\n"
                            "What to do now: {}.\n",
                            what.node, what.place(), entry.happened, deeds, advice);
    return made;
}

} // namespace lockstep::handlers
