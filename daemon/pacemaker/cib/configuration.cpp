#include "daemon/pacemaker/cib/configuration.hpp"

#include <strings.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"

namespace lockstep::cib {

namespace {

using xml::attribute;
using xml::elements;
using xml::name_of;

// Since Pacemaker 3.0.2; the old names go on to count where the new one is not set.
struct renamed {
    const char* from;
    const char* to;
};
constexpr std::array<renamed, 6> renamed_properties = {{
    {"stonith-enabled", "fencing-enabled"},
    {"stonith-action", "fencing-action"},
    {"stonith-timeout", "fencing-timeout"},
    {"stonith-watchdog-timeout", "fencing-watchdog-timeout"},
    {"stonith-max-attempts", "fencing-max-attempts"},
    {"fence-reaction", "fencing-reaction"},
}};

bool is_same(std::string_view one, std::string_view other) {
    return one.size() == other.size() && ::strncasecmp(one.data(), other.data(), one.size()) == 0;
}

std::string text_of(const xmlNode* element, const char* name) {
    return attribute(element, name).value_or("");
}

std::uint32_t number_of(std::string_view text) {
    std::uint32_t number = 0;
    std::from_chars(text.data(), text.data() + text.size(), number);
    return number;
}

std::uint32_t number_of(const xmlNode* element, const char* name) {
    return number_of(text_of(element, name));
}

// "true", or since Pacemaker 2.1.7 the time when it came; "0" and "false" are none.
bool is_since(std::string_view text, std::string_view word) {
    return text == word || number_of(text) != 0;
}

class reader {
public:
    reader(const xmlNode* root, configuration& into) : root_(root), made_(into) {}

    void read() {
        made_.at = {number_of(root_, "admin_epoch"), number_of(root_, "epoch"),
                    number_of(root_, "num_updates")};
        made_.has_quorum = is_true(text_of(root_, "have-quorum"));
        const std::string schema = text_of(root_, "validate-with");
        constexpr std::string_view kind = "pacemaker-";
        if (schema.starts_with(kind)) {
            made_.schema = number_of(std::string_view(schema).substr(kind.size()));
        }
        for (const xmlNode* part : elements(root_, "configuration")) {
            for (const xmlNode* each : elements(part, "")) {
                section(each);
            }
        }
        for (const xmlNode* status : elements(root_, "status")) {
            for (const xmlNode* each : elements(status, "node_state")) {
                made_.states[text_of(each, "uname")] = state(each);
            }
        }
        for (const auto& [old_name, new_name] : renamed_properties) {
            if (const auto present = made_.properties.find(new_name);
                present != made_.properties.end()) {
                made_.properties[old_name] = present->second;
            }
        }
    }

private:
    void section(const xmlNode* part) {
        const std::string_view name = name_of(part);
        if (name == "crm_config") {
            add_pairs(part, "cluster_property_set", made_.properties);
        } else if (name == "op_defaults") {
            add_pairs(part, "meta_attributes", made_.operation_defaults);
        } else if (name == "nodes") {
            for (const xmlNode* each : elements(part, "node")) {
                if (text_of(each, "type") != "ping") {
                    made_.nodes.push_back({text_of(each, "uname"), {}});
                    add_pairs(each, "instance_attributes", made_.nodes.back().attributes);
                }
            }
        } else if (name == "resources") {
            resources(part, "");
        } else if (name == "constraints") {
            constraints(part);
        } else if (name == "fencing-topology") {
            for (const xmlNode* each : elements(part, "fencing-level")) {
                made_.fencing_levels.push_back(
                    {number_of(each, "index"), text_of(each, "target"),
                     text_of(each, "target-pattern"), text_of(each, "target-attribute"),
                     text_of(each, "target-value"), text_of(each, "devices")});
            }
        }
    }

    // The first one counts, as the sets come by their score.
    static void add_pairs(const xmlNode* of, std::string_view set, values& into) {
        for (const xmlNode* each : elements(of, set)) {
            if (!elements(each, "rule").empty()) {
                continue; // sometimes, or on some nodes
            }
            for (const xmlNode* pair : elements(each, "nvpair")) {
                into.emplace(text_of(pair, "name"), text_of(pair, "value"));
            }
        }
    }

    static bool has_plain_parameters(const xmlNode* of) {
        const auto is_indirect = [](const xmlNode* each) {
            return name_of(each) == "rule" || attribute(each, "id-ref") ||
                   text_of(each, "value") == "lrm://";
        };
        return elements(of->parent, "instance_attributes").empty() &&
               std::ranges::none_of(elements(of, "instance_attributes"), [&](const xmlNode* set) {
                   return is_indirect(set) || std::ranges::any_of(elements(set, ""), is_indirect);
               });
    }

    static node_state state(const xmlNode* of) {
        node_state made;
        made.is_member = is_since(text_of(of, "in_ccm"), "true");
        made.is_online = is_since(text_of(of, "crmd"), "online");
        made.was_admitted = text_of(of, "join") == "member" || text_of(of, "expected") == "member";
        made.is_banned = text_of(of, "join") == "banned";
        made.is_expected_down = text_of(of, "expected") == "down";
        for (const xmlNode* each : elements(of, "transient_attributes")) {
            add_pairs(each, "instance_attributes", made.attributes);
        }
        return made;
    }

    void resources(const xmlNode* in, const std::string& parent) {
        for (const xmlNode* each : elements(in, "")) {
            const std::string_view name = name_of(each);
            const std::string id = text_of(each, "id");
            if (name == "primitive") {
                made_.resources.push_back({id, "", {}, {}, {}, parent});
                describe(each, made_.resources.back());
            } else if (name == "group" || name == "clone" || name == "master") {
                collection made{id, name != "group", name == "master", {}, parent};
                add_pairs(each, "meta_attributes", made.meta);
                const auto promotable = made.meta.find("promotable");
                made.is_promotable |= promotable != made.meta.end() && is_true(promotable->second);
                made_.collections.push_back(std::move(made));
                // No deeper than a group in a clone: others are not valid.
                if (parent.empty() || name == "group") {
                    resources(each, id);
                }
            }
        }
    }

    void describe(const xmlNode* of, resource& into) {
        if (into.agent.empty() && attribute(of, "type")) {
            const std::string provider = text_of(of, "provider");
            into.agent = fmt::format("{}:{}{}{}", text_of(of, "class"), provider,
                                     provider.empty() ? "" : ":", text_of(of, "type"));
        }
        add_pairs(of, "instance_attributes", into.parameters);
        into.has_plain_parameters &= has_plain_parameters(of);
        add_pairs(of, "meta_attributes", into.meta);
        for (const xmlNode* list : elements(of, "operations")) {
            for (const xmlNode* each : elements(list, "op")) {
                into.operations.push_back({text_of(each, "name"), text_of(each, "role"),
                                           text_of(each, "interval"), text_of(each, "timeout")});
            }
        }
        if (const auto name = attribute(of, "template"); name && name_of(of) == "primitive") {
            for (const xmlNode* each : elements(all_resources(of), "template")) {
                if (text_of(each, "id") == *name) {
                    describe(each, into);
                }
            }
        }
    }

    static const xmlNode* all_resources(const xmlNode* of) {
        while (name_of(of) != "resources") {
            of = of->parent;
        }
        return of;
    }

    void constraints(const xmlNode* part) {
        const auto all = elements(part, "");
        made_.constraints = all.size();
        for (const xmlNode* each : all) {
            if (name_of(each) == "rsc_location") {
                made_.locations.push_back(place(each));
            } else if (name_of(each) == "rsc_order") {
                constexpr relation_words words = {"first",       "first-action", "then",
                                                  "then-action", "action",       "kind"};
                relate(each, words, made_.orders);
            } else if (name_of(each) == "rsc_colocation") {
                constexpr relation_words words = {"with-rsc", "with-rsc-role", "rsc",
                                                  "rsc-role", "role",          "score"};
                relate(each, words, made_.colocations);
            }
        }
    }

    static location place(const xmlNode* of) {
        location made{text_of(of, "id"),   text_of(of, "rsc"),   text_of(of, "role"),
                      text_of(of, "node"), text_of(of, "score"), {}};
        for (const xmlNode* each : elements(of, "rule")) {
            rule parsed{text_of(each, "role"),
                        text_of(each, "score"),
                        text_of(each, "boolean-op") == "or",
                        false,
                        {}};
            for (const xmlNode* part : elements(each, "")) {
                if (name_of(part) == "expression") {
                    parsed.expressions.push_back({text_of(part, "id"), text_of(part, "attribute"),
                                                  text_of(part, "operation"),
                                                  text_of(part, "value")});
                } else {
                    parsed.has_more = true;
                }
            }
            made.rules.push_back(std::move(parsed));
        }
        return made;
    }

    struct relation_words {
        const char* first;
        const char* first_role;
        const char* then;
        const char* then_role;
        const char* role_in_set;
        const char* score;
    };

    static void relate(const xmlNode* of, const relation_words& words,
                       std::vector<relation>& into) {
        relation made{
            text_of(of, "id"),       text_of(of, words.first),     text_of(of, words.first_role),
            text_of(of, words.then), text_of(of, words.then_role), text_of(of, words.score)};
        if (made.score.empty()) {
            made.score = text_of(of, "score"); // an order had one before it had a kind
        }
        if (!made.first.empty()) {
            into.push_back(std::move(made));
            return;
        }
        for (const xmlNode* set : elements(of, "resource_set")) {
            for (const xmlNode* each : elements(set, "resource_ref")) {
                made.first = std::exchange(made.then, text_of(each, "id"));
                made.first_role = std::exchange(made.then_role, text_of(set, words.role_in_set));
                if (!made.first.empty()) {
                    into.push_back(made);
                }
            }
        }
    }

    const xmlNode* const root_;
    configuration& made_;
};

template <class List>
auto find_by_id(const List& all, std::string_view id) -> decltype(all.data()) {
    const auto found =
        std::find_if(all.begin(), all.end(), [id](const auto& each) { return each.id == id; });
    return found != all.end() ? &*found : nullptr;
}

} // namespace

bool is_true(std::string_view value) {
    constexpr std::array<std::string_view, 5> words = {"true", "yes", "on", "y", "1"};
    return std::any_of(words.begin(), words.end(),
                       [value](std::string_view each) { return is_same(value, each); });
}

result<configuration> parse_configuration(std::string_view text, const std::string& file) {
    const auto document = xml::parse(text, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    const xmlNode* const root = xmlDocGetRootElement(document->get());
    if (name_of(root) != "cib") {
        return fail(fmt::format("this is '{}', not Pacemaker's configuration", name_of(root)),
                    xml::place_of(root, file));
    }
    configuration made;
    reader(root, made).read();
    return made;
}

const resource* configuration::find_resource(std::string_view id) const {
    return find_by_id(resources, id);
}

const collection* configuration::find_collection(std::string_view id) const {
    return find_by_id(collections, id);
}

const location* configuration::find_location(std::string_view id) const {
    return find_by_id(locations, id);
}

const cluster_node* configuration::find_node(std::string_view name) const {
    const auto found = std::find_if(nodes.begin(), nodes.end(),
                                    [name](const auto& each) { return is_same(each.name, name); });
    return found != nodes.end() ? &*found : nullptr;
}

const cluster_node* configuration::node_of_host(std::string_view name) const {
    if (const cluster_node* const same = find_node(name)) {
        return same;
    }
    const auto found = std::find_if(nodes.begin(), nodes.end(), [name](const auto& each) {
        const std::string_view known = each.name;
        const bool has_domain = known.find('.') != known.npos;
        return has_domain != (name.find('.') != name.npos) &&
               is_same(known.substr(0, known.find('.')), name.substr(0, name.find('.')));
    });
    return found != nodes.end() ? &*found : nullptr;
}

const node_state* configuration::state_of_host(std::string_view name) const {
    const cluster_node* const node = node_of_host(name);
    const auto state = states.find(node != nullptr ? node->name : std::string(name));
    return state != states.end() ? &state->second : nullptr;
}

bool configuration::has_joined(std::string_view name) const {
    const node_state* const node = state_of_host(name);
    // A controller that starts calls itself online before it has the others' configuration.
    return node != nullptr && node->is_member && node->is_online && node->was_admitted;
}

bool configuration::is_on(const std::string& property, bool unless_said) const {
    const auto found = properties.find(property);
    return found != properties.end() ? is_true(found->second) : unless_said;
}

std::string configuration::said_as(const std::string& property) const {
    const auto known = std::find_if(renamed_properties.begin(), renamed_properties.end(),
                                    [&](const renamed& each) { return each.from == property; });
    return known != renamed_properties.end() && properties.contains(known->to) ? known->to
                                                                               : property;
}

const collection* configuration::clone_of(std::string_view drbd_resource) const {
    for (const resource& each : resources) {
        const auto name = each.parameters.find("drbd_resource");
        if (name != each.parameters.end() && name->second == drbd_resource) {
            const collection* above = find_collection(each.parent);
            while (above != nullptr && !above->is_clone) {
                above = find_collection(above->parent);
            }
            if (above != nullptr) {
                return above;
            }
        }
    }
    return nullptr;
}

} // namespace lockstep::cib
