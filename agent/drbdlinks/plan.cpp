#include "agent/drbdlinks/plan.hpp"

#include <fmt/format.h>

namespace lockstep::drbdlinks {

namespace {

tl::unexpected<error> refuse_foreign(const link& of, const std::string& suffix) {
    const std::string kept = of.source + suffix;
    return fail(
        fmt::format("{} is not what drbdlinks has put there, and {} exists", of.source, kept),
        of.where,
        fmt::format("Look at both. Move {} away, or let drbdlinks stop do that and restore {}",
                    of.source, kept),
        code_refused);
}

tl::unexpected<error> refuse_other_kind(const link& of) {
    return fail(fmt::format("{} is still {}", of.source,
                            of.bind ? "a link, and is to become a mount"
                                    : "a mount, and is to become a link"),
                of.where, "Call drbdlinks stop, then start", code_refused);
}

// From a source that is free to one that leads to the destination.
void append_link(std::vector<step>& steps, const link& of, at_destination there) {
    if (!of.bind) {
        steps.push_back({action::link, of.source, of.destination});
        return;
    }
    const bool is_directory = there == at_destination::directory;
    steps.push_back({is_directory ? action::make_directory : action::make_file, of.source, {}});
    steps.push_back({action::bind, of.source, of.destination});
}

} // namespace

condition condition_of(const link& of, const view& seen) {
    if (seen.kept == with_suffix::nothing) {
        return condition::down;
    }
    const at_source wanted = of.bind ? at_source::our_mount : at_source::our_link;
    return seen.source == wanted ? condition::up : condition::broken;
}

std::string trouble_of(const link& of, const std::string& suffix, const view& seen) {
    switch (seen.source) {
    case at_source::nothing:
        return fmt::format("{} is missing, {}{} exists", of.source, of.source, suffix);
    case at_source::our_place:
        return fmt::format("{} is not mounted over {}", of.destination, of.source);
    case at_source::our_link:
    case at_source::our_mount:
        return refuse_other_kind(of).value().what;
    case at_source::something:
        break;
    }
    return fmt::format("{} does not lead to {}", of.source, of.destination);
}

std::string warning_of_stop(const link& of, const std::string& suffix, const view& seen) {
    if (seen.kept == with_suffix::nothing || seen.source != at_source::something ||
        seen.is_stale_mount) {
        return {};
    }
    if (seen.is_mount) {
        return fmt::format("another file system is mounted over {0}, so {0}{1} is not restored: "
                           "unmount it, and run drbdlinks stop again",
                           of.source, suffix);
    }
    return fmt::format("another program has replaced {}; its version is kept as {}. If the service "
                       "needs these changes, copy them to {} on the active node",
                       of.source, seen.free_name, of.destination);
}

result<std::vector<step>> plan_start(const link& of, const std::string& suffix, const view& seen,
                                     at_destination there) {
    if (of.bind && there == at_destination::nothing) {
        return fail(fmt::format("{} does not exist and can't be mounted over {}", of.destination,
                                of.source),
                    of.where, "drbdlinks initialize_shared_storage copies the local files",
                    code_refused);
    }
    const std::string kept = of.source + suffix;
    std::vector<step> steps;
    if (seen.kept == with_suffix::nothing) {
        if (seen.source == at_source::nothing) {
            steps.push_back({action::link, kept, absence_mark});
        } else {
            steps.push_back({action::rename, of.source, kept});
        }
        append_link(steps, of, there);
    } else if (seen.source == at_source::nothing) {
        append_link(steps, of, there);
    } else if (seen.source == at_source::something) {
        return refuse_foreign(of, suffix);
    } else if (seen.source == at_source::our_place && of.bind) {
        // Whatever is mounted there now may be of the other kind.
        steps.push_back(
            {seen.is_directory ? action::remove_directory : action::remove_file, of.source, {}});
        append_link(steps, of, there);
    } else if (condition_of(of, seen) != condition::up) {
        return refuse_other_kind(of);
    }
    if (seen.needs_label) {
        steps.push_back({action::label, of.source, kept});
    }
    return steps;
}

result<std::vector<step>> plan_stop(const link& of, const std::string& suffix, const view& seen) {
    std::vector<step> steps;
    if (seen.kept == with_suffix::nothing) {
        return steps;
    }
    const step remove_place = {
        seen.is_directory ? action::remove_directory : action::remove_file, of.source, {}};
    switch (seen.is_stale_mount ? at_source::our_mount : seen.source) {
    case at_source::nothing:
        break;
    case at_source::our_link:
        steps.push_back({action::unlink, of.source, of.destination});
        break;
    case at_source::our_mount:
        steps.push_back({action::unbind, of.source, of.destination});
        steps.push_back(remove_place);
        break;
    case at_source::our_place:
        steps.push_back(remove_place);
        break;
    case at_source::something:
        if (seen.is_mount) {
            return steps;
        }
        steps.push_back({action::rename, of.source, seen.free_name});
        break;
    }
    const std::string kept = of.source + suffix;
    if (seen.kept == with_suffix::absence) {
        steps.push_back({action::unlink, kept, absence_mark});
    } else {
        steps.push_back({action::rename, kept, of.source});
    }
    return steps;
}

} // namespace lockstep::drbdlinks
