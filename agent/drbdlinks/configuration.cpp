#include "agent/drbdlinks/configuration.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <string_view>

#include <fmt/format.h>

#include "agent/config/nearest.hpp"

namespace lockstep::drbdlinks {

namespace {

// The functions of the original with the names that their arguments have there. All but the first
// of mountpoint and link may be left out.
struct signature {
    std::string_view name;
    std::array<std::string_view, 2> parameters;
};
constexpr std::array<signature, 10> functions = {{
    {"mountpoint", {"arg", "shared"}},
    {"link", {"src", "dest"}},
    {"selinux", {"enabled", ""}},
    {"debug", {"level", ""}},
    {"usebindmount", {"enabled", ""}},
    {"restartSyslog", {"enabled", ""}},
    {"restartsyslog", {"enabled", ""}},
    {"restartCron", {"enabled", ""}},
    {"restartcron", {"enabled", ""}},
    {"cleanthisconfig", {"enabled", ""}},
}};

tl::unexpected<error> refuse(const call& in, std::string what, std::string remedy = {}) {
    return fail(std::move(what), in.where, std::move(remedy), code_refused);
}

tl::unexpected<error> unknown_function(const call& in) {
    std::array<std::string_view, functions.size()> names;
    std::ranges::transform(functions, names.begin(), &signature::name);
    const std::string_view meant = config::nearest(in.name, names);
    return refuse(in, fmt::format("there is no function {}()", in.name),
                  meant.empty() ? "drbdlinks(8) lists the functions"
                                : fmt::format("Did you mean {}()?", meant));
}

// The arguments in the order of the parameters; none: not given.
using given = std::array<std::optional<value>, 2>;

result<given> by_position(const call& in, const signature& of) {
    given all;
    for (std::size_t i = 0; i < in.arguments.size(); ++i) {
        const argument& one = in.arguments[i];
        std::size_t at = i;
        if (!one.name.empty()) {
            at = static_cast<std::size_t>(std::ranges::find(of.parameters, one.name) -
                                          of.parameters.begin());
        }
        if (at >= all.size() || of.parameters[at].empty()) {
            return refuse(in, one.name.empty()
                                  ? fmt::format("too many arguments for {}()", in.name)
                                  : fmt::format("{}() has no argument {}", in.name, one.name));
        }
        if (all[at]) {
            return refuse(in, fmt::format("{} is given twice", of.parameters[at]));
        }
        all[at] = one.given;
    }
    return all;
}

result<bool> flag(const call& in, const std::optional<value>& from, bool otherwise) {
    if (!from) {
        return otherwise;
    }
    if (std::holds_alternative<std::string>(*from)) {
        return refuse(in, fmt::format("a string where {}() takes a number", in.name),
                      "Write 1 or 0, without quotes");
    }
    const long* const number = std::get_if<long>(&*from);
    return number != nullptr && *number != 0;
}

// An empty string if it is left out or None.
result<std::string> path(const call& in, const std::optional<value>& from) {
    if (!from || std::holds_alternative<std::monostate>(*from)) {
        return std::string();
    }
    if (!std::holds_alternative<std::string>(*from)) {
        return refuse(in, fmt::format("a number where {}() takes a path", in.name),
                      "Put the path in quotes");
    }
    std::string text = std::get<std::string>(*from);
    text.erase(text.find_last_not_of('/') + 1);
    return text;
}

class interpreter {
public:
    result<> take(const call& in) {
        const auto* const known = std::ranges::find(functions, in.name, &signature::name);
        if (known == functions.end()) {
            return unknown_function(in);
        }
        const auto arguments = by_position(in, *known);
        if (!arguments) {
            return tl::unexpected(arguments.error());
        }
        if (in.name == "mountpoint") {
            return take_mountpoint(in, *arguments);
        }
        if (in.name == "link") {
            return take_link(in, *arguments);
        }
        const auto on = flag(in, arguments->front(), true);
        if (!on) {
            return tl::unexpected(on.error());
        }
        take_flag(in.name, *on);
        return {};
    }

    // The mountpoint may be named after the links that lead there.
    result<configuration> finish() {
        for (link& each : all_.links) {
            if (!each.destination.empty()) {
                continue;
            }
            if (all_.mountpoint.empty()) {
                return fail("link() without a second argument needs a mountpoint()", each.where,
                            "Add mountpoint('/where/it/is/mounted')", code_link_without_mountpoint);
            }
            const std::size_t name =
                std::min(each.source.find_first_not_of('/'), each.source.size());
            each.destination = all_.mountpoint + "/" + each.source.substr(name);
        }
        return std::move(all_);
    }

private:
    result<> take_mountpoint(const call& in, const given& arguments) {
        auto where = path(in, arguments[0]);
        const auto shared = flag(in, arguments[1], false);
        if (!where || !shared) {
            return tl::unexpected(where ? shared.error() : where.error());
        }
        if (!arguments[0]) {
            return refuse(in, "mountpoint() needs a path");
        }
        all_.mountpoint = std::move(*where);
        all_.shared = all_.shared || *shared;
        return {};
    }

    result<> take_link(const call& in, const given& arguments) {
        auto source = path(in, arguments[0]);
        auto destination = path(in, arguments[1]);
        if (!source || !destination) {
            return tl::unexpected(source ? destination.error() : source.error());
        }
        if (source->empty()) {
            return refuse(in, "link() needs the path of a file or directory other than /");
        }
        if (std::ranges::find(all_.links, *source, &link::source) == all_.links.end()) {
            all_.links.push_back({std::move(*source), std::move(*destination), bind_, in.where});
        }
        return {};
    }

    void take_flag(const std::string& name, bool on) {
        if (name == "selinux") {
            all_.selinux = on;
        } else if (name == "debug") {
            all_.debug = on;
        } else if (name == "usebindmount") {
            bind_ = on;
        } else if (name == "cleanthisconfig") {
            all_.clean_at_boot = on;
        } else if (name == "restartSyslog" || name == "restartsyslog") {
            all_.restart_syslog = on;
        } else {
            all_.restart_cron = on;
        }
    }

    configuration all_;
    bool bind_ = false; // for the links that follow
};

// Whether `path` is `other`, or lies below it.
bool is_within(const std::string& path, const std::string& other) {
    const std::string inner = std::filesystem::path(path).lexically_normal().string() + "/";
    const std::string outer = std::filesystem::path(other).lexically_normal().string() + "/";
    return inner.starts_with(outer);
}

} // namespace

result<configuration> understand(const std::vector<call>& calls) {
    interpreter all;
    for (const call& each : calls) {
        if (auto taken = all.take(each); !taken) {
            return tl::unexpected(taken.error());
        }
    }
    return all.finish();
}

result<> check_places(const configuration& of) {
    for (const link& each : of.links) {
        const bool leads_to_itself =
            is_within(each.destination, each.source) ||
            (!of.mountpoint.empty() && is_within(of.mountpoint, each.source));
        if (leads_to_itself) {
            return fail(fmt::format("the link {} would hide its own destination, {}", each.source,
                                    each.destination),
                        each.where, "Do not link a directory that contains the mountpoint",
                        code_refused);
        }
        for (const link& other : of.links) {
            if (&other != &each && is_within(each.source, other.source)) {
                return fail(fmt::format("{} lies within {}, which is a link, too", each.source,
                                        other.source),
                            each.where, "Remove one of the two", code_refused);
            }
        }
    }
    return {};
}

} // namespace lockstep::drbdlinks
