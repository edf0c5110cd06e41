#include "daemon/pacemaker/cib/peer_constraint.hpp"

#include <strings.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>

#include <fmt/format.h>

namespace lockstep::cib {

namespace {

constexpr std::string_view node_name = "#uname";
constexpr std::string_view never = "-INFINITY";
// A constraint that is about them keeps the resource from being promoted.
constexpr std::array<std::string_view, 2> promoted = {"Master", "Promoted"};

bool is_never(std::string_view score) {
    return ::strcasecmp(std::string(score).c_str(), never.data()) == 0 || score == "-1000000";
}

bool is_promoted(std::string_view role) {
    return std::find(promoted.begin(), promoted.end(), role) != promoted.end();
}

std::string escaped(std::string_view text) {
    std::string out;
    for (const char each : text) {
        switch (each) {
        case '&':
            out += "&amp;";
            break;
        case '<':
            out += "&lt;";
            break;
        case '"':
            out += "&quot;";
            break;
        default:
            out += each;
        }
    }
    return out;
}

// ...-by-OWNER-VIEW.COUNTER-NUMBER-CLONE
std::string expression_id(const constraint_name& name, const peer_constraint& what,
                          std::size_t number) {
    return fmt::format("{}-by-{}-{}.{}-{}-{}", name.prefix, what.owner, what.at.view,
                       what.at.counter, number, name.clone);
}

bool take_number(std::string_view& from, std::uint64_t& into) {
    const auto [end, code] = std::from_chars(from.data(), from.data() + from.size(), into);
    from.remove_prefix(static_cast<std::size_t>(end - from.data()));
    return code == std::errc();
}

void read_expression_id(std::string_view id, const constraint_name& name, peer_constraint& into) {
    const std::string before = name.prefix + "-by-";
    const std::string after = "-" + name.clone;
    if (id.size() < before.size() + after.size() || !id.starts_with(before) ||
        !id.ends_with(after)) {
        return;
    }
    id.remove_prefix(before.size());
    id.remove_suffix(after.size());
    id = id.substr(0, id.rfind('-')); // its number
    const std::size_t end = id.rfind('-');
    if (end == std::string_view::npos) {
        return;
    }
    generation at;
    std::string_view numbers = id.substr(end + 1);
    const bool is_good = take_number(numbers, at.view) && numbers.starts_with('.') &&
                         (numbers.remove_prefix(1), take_number(numbers, at.counter)) &&
                         numbers.empty();
    if (is_good) {
        into.owner = id.substr(0, end);
        into.at = at;
    }
}

std::string diff_of(const configuration& read, std::string_view changes) {
    return fmt::format("<diff format=\"2\"><version>"
                       "<source admin_epoch=\"{0}\" epoch=\"{1}\" num_updates=\"{2}\"/>"
                       "<target admin_epoch=\"{0}\" epoch=\"{3}\" num_updates=\"0\"/>"
                       "</version>{4}</diff>",
                       read.at.admin_epoch, read.at.epoch, read.at.num_updates, read.at.epoch + 1,
                       changes);
}

std::string removal(const constraint_name& name) {
    return fmt::format("<change operation=\"delete\" "
                       "path=\"/cib/configuration/constraints/rsc_location[@id='{}']\"/>",
                       escaped(name.id()));
}

} // namespace

bool peer_constraint::permits(const cluster_node& node) const {
    return std::any_of(places.begin(), places.end(), [&](const permitted_place& each) {
        if (each.attribute == node_name) {
            return ::strcasecmp(each.value.c_str(), node.name.c_str()) == 0;
        }
        const auto attribute = node.attributes.find(each.attribute);
        return attribute != node.attributes.end() && attribute->second == each.value;
    });
}

result<std::optional<peer_constraint>> find_constraint(const configuration& in,
                                                       const constraint_name& name) {
    const location* const found = in.find_location(name.id());
    if (found == nullptr) {
        return std::nullopt;
    }
    const bool is_known =
        found->resource == name.clone && found->rules.size() == 1 && found->node.empty() &&
        !found->rules[0].has_more && !found->rules[0].expressions.empty() &&
        // A single one is all of them, and any.
        (!found->rules[0].any || found->rules[0].expressions.size() == 1) &&
        is_never(found->rules[0].score) &&
        is_promoted(found->rules[0].role.empty() ? found->role : found->rules[0].role) &&
        std::all_of(found->rules[0].expressions.begin(), found->rules[0].expressions.end(),
                    [](const expression& each) { return each.operation == "ne"; });
    if (!is_known) {
        return fail(
            fmt::format("constraint {} was not placed by the fence-peer handler", name.id()), {},
            "remove it, or give it another name: its id is " + name.id());
    }
    peer_constraint constraint;
    for (const expression& each : found->rules[0].expressions) {
        constraint.places.insert({each.attribute, each.value});
        read_expression_id(each.id, name, constraint);
    }
    return constraint;
}

std::string patch_to_place(const configuration& read, const constraint_name& name,
                           const peer_constraint& what) {
    std::string text = fmt::format("<rsc_location rsc=\"{0}\" id=\"{1}\"><rule role=\"{2}\" "
                                   "score=\"{3}\" id=\"{4}-rule-{0}\">",
                                   escaped(name.clone), escaped(name.id()), escaped(name.role),
                                   never, escaped(name.prefix));
    std::size_t number = 0;
    for (const permitted_place& each : what.places) {
        text +=
            fmt::format("<expression attribute=\"{}\" operation=\"ne\" value=\"{}\" id=\"{}\"/>",
                        escaped(each.attribute), escaped(each.value),
                        escaped(expression_id(name, what, ++number)));
    }
    text += "</rule></rsc_location>";
    const bool is_there = read.find_location(name.id()) != nullptr;
    return diff_of(read, fmt::format("{}<change operation=\"create\" "
                                     "path=\"/cib/configuration/constraints\" position=\"{}\">{}"
                                     "</change>",
                                     is_there ? removal(name) : "",
                                     read.constraints - (is_there ? 1 : 0), text));
}

std::string patch_to_remove(const configuration& read, const constraint_name& name) {
    return diff_of(read, removal(name));
}

} // namespace lockstep::cib
