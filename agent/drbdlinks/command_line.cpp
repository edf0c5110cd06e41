#include "agent/drbdlinks/command_line.hpp"

#include <getopt.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "agent/config/nearest.hpp"
#include "agent/drbdlinks/files.hpp"

namespace lockstep::drbdlinks {

namespace {

struct verb_info {
    std::string_view name;
    verb what;
    const char* help;
};
constexpr std::array<verb_info, 12> verbs = {{
    {"start", verb::start, "create the links"},
    {"stop", verb::stop, "remove the links and restore the original files"},
    {"auto", verb::automatic, "start if the mountpoint is mounted, else stop"},
    {"status", verb::status, "tell whether the links are up"},
    {"monitor", verb::monitor, "the same by the exit code alone"},
    {"list", verb::list, "print each source, its destination, and 1 if it is a bind mount"},
    {"checklinks", verb::checklinks, "name the destinations that do not exist"},
    {"initialize_shared_storage", verb::initialize,
     "copy the local files to the link destinations"},
    {"hide_local_files", verb::hide, "rename this node's stale copies, so that no job finds them"},
    {"clean", verb::clean, "stop for all configurations that are not mounted; for the boot"},
    {"validate-all", verb::validate, "read the configuration and check it"},
    {"meta-data", verb::meta_data, "print the OCF meta-data for a cluster manager"},
}};

// What a resource agent answers to an action that it does not have.
constexpr int code_not_implemented = 3;
constexpr const char* usage = "Usage: drbdlinks [options] command; drbdlinks --help lists both";

tl::unexpected<error> wrong_usage(std::string what) {
    return fail(std::move(what), {}, usage, code_usage);
}

result<verb> verb_of(std::string_view word) {
    const auto* const known = std::ranges::find(verbs, word, &verb_info::name);
    if (known != verbs.end()) {
        return known->what;
    }
    std::array<std::string_view, verbs.size()> names;
    std::ranges::transform(verbs, names.begin(), &verb_info::name);
    const std::string_view meant = config::nearest(word, names);
    return wrong_usage(fmt::format("there is no command '{}'{}", word,
                                   meant.empty() ? "" : fmt::format(", did you mean {}?", meant)));
}

result<bool> read_options(int argc, char** argv, invocation& into) {
    const std::array<option, 6> known = {{
        {"config-file", required_argument, nullptr, 'c'},
        {"suffix", required_argument, nullptr, 's'},
        {"verbose", no_argument, nullptr, 'v'},
        {"force", no_argument, nullptr, 'f'},
        {"help", no_argument, nullptr, 'h'},
        {nullptr, 0, nullptr, 0},
    }};
    for (;;) {
        switch (::getopt_long(argc, argv, "c:s:vfh", known.data(), nullptr)) {
        case -1:
            return true;
        case 'c':
            into.file = optarg;
            break;
        case 's':
            into.suffix = optarg;
            break;
        case 'v':
            ++into.verbosity;
            break;
        case 'f':
            into.force = true;
            break;
        case 'h':
            return false;
        default: // getopt has said what is wrong
            return wrong_usage("the command line can't be read");
        }
    }
}

// A resource's parameters count more than options, which only a person gives. ocf-tester sets the
// root alone.
void read_environment(invocation& into) {
    into.ocf = std::getenv("OCF_RA_VERSION_MAJOR") != nullptr || std::getenv("OCF_ROOT") != nullptr;
    if (!into.ocf) {
        return;
    }
    if (const char* file = std::getenv("OCF_RESKEY_configfile")) {
        into.file = file;
    }
    if (const char* suffix = std::getenv("OCF_RESKEY_suffix")) {
        into.suffix = suffix;
    }
    const char* const interval = std::getenv("OCF_RESKEY_CRM_meta_interval");
    into.probe = interval == nullptr || std::string_view(interval) == "0";
}

} // namespace

result<invocation> read_command_line(int argc, char** argv) {
    invocation call;
    call.file = main_file;
    const std::vector<std::string_view> words(argv + std::min(argc, 1), argv + argc);
    if (std::ranges::find(words, "meta-data") != words.end()) {
        call.what = verb::meta_data;
        return call;
    }
    const auto complete = read_options(argc, argv, call);
    if (!complete) {
        return tl::unexpected(complete.error());
    }
    if (!*complete) {
        return call;
    }
    read_environment(call);
    const int left = argc - optind;
    if (left == 0 || (left > 1 && !call.ocf)) {
        return wrong_usage(left == 0 ? "a command is missing" : "more than one command");
    }
    if (call.suffix.empty() || call.suffix.find('/') != std::string::npos) {
        return wrong_usage(fmt::format(
            "'{}' can't be a suffix: it must be valid as the end of a file name", call.suffix));
    }
    auto what = verb_of(argv[optind]);
    if (!what) {
        what.error().code = call.ocf ? code_not_implemented : code_usage;
        return tl::unexpected(what.error());
    }
    call.what = *what;
    return call;
}

std::string help_text() {
    std::string text = "Usage: drbdlinks [options] command\n\nCommands:\n";
    for (const verb_info& each : verbs) {
        text += fmt::format("  {:<27}{}\n", each.name, each.help);
    }
    text += fmt::format("\nOptions:\n"
                        "  -c, --config-file FILE     the configuration, in place of {}\n"
                        "  -s, --suffix SUFFIX        of what stands aside, in place of {}\n"
                        "  -v, --verbose              say more; twice: each step\n"
                        "  -f, --force                take the mountpoint for mounted\n"
                        "  -h, --help                 print this\n",
                        main_file, default_suffix);
    return text;
}

} // namespace lockstep::drbdlinks
