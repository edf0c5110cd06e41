// lockstep-compose, which the recipe `compose` calls as /usr/lib/lockstep/recipes/compose.
#include <cstdio>
#include <cstdlib>
#include <iterator>
#include <sstream>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/containers/handover.hpp"
#include "daemon/services/containers/opened_files.hpp"
#include "daemon/services/containers/project_service.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::containers;

constexpr const char* usage = "usage: compose choose RESOURCE PROJECT\n"
                              "       compose name|hand-over|resume RESOURCE ENGINE PROJECT\n"
                              "       compose data-paths ENGINE PROJECT [NAME]\n"
                              "       compose record|finish|start|stop|kill|check RESOURCE\n"
                              "       compose clear-away";

void print_line(const std::string& text) {
    fmt::print("{}\n", text);
}

std::string directory_in(const std::string& word) {
    return word.substr(0, word.find_last_not_of('/') + 1);
}

result<> print_data_paths(const engine& in, const std::string& name) {
    // NOLINTNEXTLINE(concurrency-mt-unsafe): nothing sets it
    const char* const given = std::getenv(facts::addresses_variable);
    std::istringstream addresses(given != nullptr ? given : "");
    return report_data(in, name, {std::istream_iterator<std::string>(addresses), {}})
        .and_then(facts::to_text)
        .map([](const std::string& text) { fmt::print("{}", text); });
}

result<> clear_all_away() {
    return all_projects().and_then([](const std::vector<project_settings>& all) {
        result<> done;
        for (const project_settings& each : all) {
            const result<> its = project_service(each).clear_away();
            done = done ? its : done;
        }
        return done;
    });
}

result<> run_for_resource(const std::string& verb, const project_settings& settings) {
    const project_service service(settings);
    return verb == "record"   ? record(settings)
           : verb == "finish" ? finish(settings.resource)
           : verb == "start"  ? service.start()
           : verb == "stop"   ? service.stop()
           : verb == "kill"   ? service.kill()
           : verb == "check"  ? service.check()
                              : fail(usage);
}

result<> run(const words& given) {
    const std::string verb = given.empty() ? "" : given[0];
    if (verb == "clear-away" && given.size() == 1) {
        return clear_all_away();
    }
    if (verb == "choose" && given.size() == 3) {
        return choose_engine(given[1], directory_in(given[2])).map(print_line);
    }
    if (verb == "data-paths" && (given.size() == 3 || given.size() == 4)) {
        return print_data_paths({given[1], directory_in(given[2])},
                                given.size() == 4 ? given[3] : "");
    }
    if (given.size() == 4) {
        const engine in(given[2], directory_in(given[3]));
        return verb == "name"        ? choose_name(given[1], in).map(print_line)
               : verb == "hand-over" ? hand_over(given[1], in)
               : verb == "resume"    ? resume(given[1], in)
                                     : fail(usage);
    }
    if (given.size() != 2) {
        return fail(usage);
    }
    return project_of(given[1]).and_then(
        [&verb](const project_settings& settings) { return run_for_resource(verb, settings); });
}

} // namespace

int main(int argc, char** argv) try {
    if (argc > 2 && std::string_view(argv[1]) == "watch") {
        return watch(argv + 2);
    }
    const result<> done = run({argv + 1, argv + argc});
    if (!done) {
        fmt::print(stderr, "{}\n", daemon::printable(done.error().text()));
    }
    return done ? 0 : 1;
} catch (const std::exception& problem) {
    std::fprintf(stderr, "%s\n", problem.what());
    return 1;
}
