#include "daemon/cli/cman/services.hpp"

#include <charconv>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"
#include "daemon/cli/cman/start_order.hpp"

namespace lockstep::cman {

namespace {

using xml::attribute;
using xml::elements;
using xml::name_of;
using xml::place_of;

constexpr int depth_max = 16; // of parts within parts
constexpr std::uint32_t count_max = 10'000;

bool is_set(const xmlNode* of, const char* name, bool unless_said) {
    const auto text = attribute(of, name);
    return text ? *text == "1" || *text == "yes" || *text == "true" : unless_said;
}

// What `ref` names: the address of an ip, the name of all others.
std::string key_of(const xmlNode* of) {
    return fmt::format("{} {}", name_of(of),
                       attribute(of, name_of(of) == "ip" ? "address" : "name").value_or(""));
}

class service_reader {
public:
    explicit service_reader(const std::string& file) : file_(file) {}

    result<managed_services> read(const xmlNode* root) {
        for (const xmlNode* rm : elements(root, "rm")) {
            for (const xmlNode* list : elements(rm, "resources")) {
                for (const xmlNode* each : elements(list, "")) {
                    shared_.emplace(key_of(each), each);
                }
            }
            for (const xmlNode* list : elements(rm, "failoverdomains")) {
                for (const xmlNode* each : elements(list, "failoverdomain")) {
                    made_.domains.push_back(domain(each));
                }
            }
            for (const xmlNode* each : elements(rm, "")) {
                if (name_of(each) == "service" || name_of(each) == "vm") {
                    made_.services.push_back(whole(each));
                }
            }
        }
        return wrong_ ? result<managed_services>(tl::unexpected(*wrong_)) : std::move(made_);
    }

private:
    failover_domain domain(const xmlNode* of) {
        failover_domain made{attribute(of, "name").value_or(""), {},
                             is_set(of, "ordered", false),       is_set(of, "restricted", false),
                             !is_set(of, "nofailback", false),   place_of(of, file_)};
        for (const xmlNode* each : elements(of, "failoverdomainnode")) {
            made.nodes.push_back({attribute(each, "name").value_or(""), number(each, "priority")});
        }
        return made;
    }

    service whole(const xmlNode* of) {
        service made;
        made.name = attribute(of, "name").value_or("");
        made.domain = attribute(of, "domain").value_or("");
        made.after_failure = recovery_of(of);
        made.restarts_max = count(of, "max_restarts");
        made.restart_counts_for = count(of, "restart_expire_time");
        made.starts_itself = is_set(of, "autostart", true);
        made.is_exclusive = is_set(of, "exclusive", false);
        const std::string needs = attribute(of, "depend").value_or("");
        made.needs = needs.substr(needs.find(':') + 1); // "service:db"
        made.ends_with_it = attribute(of, "depend_mode") != "soft";
        made.where = place_of(of, file_);
        if (name_of(of) == "vm") {
            made.parts.push_back(part(of, 1));
        } else {
            made.parts = parts(of, 1);
        }
        if (made.name.empty()) {
            refuse(of, fmt::format("a {} without a name", name_of(of)));
        }
        return made;
    }

    recovery recovery_of(const xmlNode* of) {
        const std::string text = attribute(of, "recovery").value_or("restart");
        const std::pair<std::string_view, recovery> all[] = {
            {"restart", recovery::restart},
            {"relocate", recovery::relocate},
            {"disable", recovery::disable},
            {"restart-disable", recovery::restart_or_disable}};
        for (const auto& [word, meant] : all) {
            if (text == word) {
                return meant;
            }
        }
        made_.notes.push_back(fmt::format("{}: recovery=\"{}\" means restart: others are relocate, "
                                          "disable and restart-disable",
                                          place_of(of, file_), text));
        return recovery::restart;
    }

    // "3", or a time as "10m", in seconds.
    std::uint32_t count(const xmlNode* of, const char* name) {
        const std::string text = attribute(of, name).value_or("0");
        std::uint32_t read = 0;
        const char* const end = text.data() + text.size();
        const auto [at, code] = std::from_chars(text.data(), end, read);
        constexpr std::pair<std::string_view, std::uint32_t> units[] = {
            {"", 1}, {"s", 1}, {"m", 60}, {"h", 3600}, {"d", 86'400}};
        for (const auto& [unit, seconds] : units) {
            if (code == std::errc() && std::string_view(at, end) == unit && read <= count_max) {
                return read * seconds;
            }
        }
        made_.notes.push_back(fmt::format("{}: {}=\"{}\" is no number: it is left out",
                                          place_of(of, file_), name, text));
        return 0;
    }

    std::vector<service_part> parts(const xmlNode* of, int depth) {
        std::vector<service_part> all;
        if (depth > depth_max) {
            refuse(of, "too many elements within each other");
            return all;
        }
        for (const xmlNode* each : elements(of, "")) {
            all.push_back(part(each, depth));
        }
        put_in_start_order(all, name_of(of));
        return all;
    }

    service_part part(const xmlNode* of, int depth) {
        service_part made{std::string(name_of(of)), {}, parts(of, depth + 1), place_of(of, file_)};
        take_options(of, made.options);
        if (const auto name = attribute(of, "ref")) {
            const auto shared = shared_.find(fmt::format("{} {}", made.kind, *name));
            if (shared == shared_.end()) {
                refuse(of, fmt::format("<resources> has no {} {}", made.kind, *name));
            } else {
                take_options(shared->second, made.options);
            }
            made.options.erase("ref");
        }
        return made;
    }

    // 0 where nothing is said.
    std::uint32_t number(const xmlNode* of, const char* name) {
        const std::string text = attribute(of, name).value_or("0");
        std::uint32_t read = 0;
        const char* const end = text.data() + text.size();
        const auto [at, code] = std::from_chars(text.data(), end, read);
        if (code != std::errc() || at != end) {
            refuse(of, fmt::format("{} is a number, not '{}'", name, text));
        }
        return read;
    }

    // Those that are there already stay.
    static void take_options(const xmlNode* of, std::map<std::string, std::string>& into) {
        for (const xmlAttr* each = of->properties; each != nullptr; each = each->next) {
            const std::string name = reinterpret_cast<const char*>(each->name);
            into.emplace(name, attribute(of, name.c_str()).value_or(""));
        }
    }

    void refuse(const xmlNode* at, std::string what) {
        if (!wrong_) {
            wrong_ = error{std::move(what), place_of(at, file_), {}};
        }
    }

    const std::string& file_;
    std::map<std::string, const xmlNode*> shared_; // <resources>, by what `ref` names
    managed_services made_;
    std::optional<error> wrong_;
};

} // namespace

std::string service_part::option(const std::string& name) const {
    const auto found = options.find(name);
    return found != options.end() ? found->second : "";
}

result<managed_services> parse_services(std::string_view text, const std::string& file) {
    const auto document = xml::parse(text, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    return service_reader(file).read(xmlDocGetRootElement(document->get()));
}

} // namespace lockstep::cman
