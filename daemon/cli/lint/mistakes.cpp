#include "daemon/cli/lint/mistakes.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/escape.hpp"
#include "agent/config/nearest.hpp"
#include "daemon/base/process/printable.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::lint {

namespace {

using settings::statement;
using keyword_list = std::span<const std::string_view>;

bool is_among(std::string_view word, keyword_list known) {
    return std::ranges::find(known, word) != known.end();
}

bool is_named(const statement& of, std::initializer_list<std::string_view> names) {
    return is_among(of.name(), {names.begin(), names.size()});
}

std::string shown(std::string_view word) {
    return daemon::printable_line(config::excerpt(word));
}

std::string words_of(const statement& of) {
    return fmt::format("{}", fmt::join(of.words, " "));
}

std::string line_of(const statement& of) {
    return of.where.substr(of.where.rfind(':') + 1);
}

std::string advice(std::string_view word, keyword_list known, std::string otherwise) {
    const std::string_view meant = config::nearest(word, known);
    return meant.empty() ? std::move(otherwise) : fmt::format("did you mean '{}'?", meant);
}

std::optional<mistake> misspelling(const statement& of, keyword_list keywords) {
    for (std::size_t at = 1; at < of.spellings.size(); ++at) {
        const std::string& word = of.words[at];
        if (of.spellings[at].is_quoted) {
            continue;
        }
        if (of.spellings[at].begins_line && is_among(word, keywords)) {
            return mistake{
                mistake_kind::missing_semicolon,
                of.name() + " " + word,
                {fmt::format("'{}' has no semicolon, so it takes the later line with '{}' for more "
                             "of its values",
                             shown(of.name()), word),
                 of.where, "add the missing ; or put a value of that name in double quotes"}};
        }
        if (word.starts_with('\'')) {
            return mistake{mistake_kind::single_quotes,
                           words_of(of),
                           {fmt::format("the single quotes after '{}' become part of its value",
                                        shown(of.name())),
                            of.where, "write double quotes"}};
        }
    }
    return std::nullopt;
}

class mistake_finder {
public:
    explicit mistake_finder(const surroundings& around) : around_(around) {}

    // The resources inherit from `common`, wherever that stands.
    void check_document(const std::vector<statement>& document) {
        for (const statement& each : document) {
            if (each.name() == "common") {
                check_section(each, "common");
            }
        }
        for (const statement& each : document) {
            if (each.name() == "resource") {
                check_section(each, words_of(each));
            } else if (each.name() == "handlers") {
                check_handlers(each, "common/handlers");
            } else if (each.name() == "fencing") {
                check_fencing(each);
            }
        }
    }

    // A file with both kinds of line ends is split only at the line feeds.
    void check_comments(std::string_view text, const std::string& file) {
        for (std::size_t line = 1; !text.empty(); ++line) {
            const std::string_view whole = text.substr(0, text.find('\n'));
            const std::size_t end = whole.find('\r', whole.find('#'));
            if (whole.find_first_not_of(" \t\r", end) != std::string_view::npos) {
                add(mistake_kind::hidden_line, std::string(whole),
                    {"a carriage return does not end this comment, so the text after it is ignored",
                     fmt::format("{}:{}", file, line), "end all lines with a line feed"});
            }
            text.remove_prefix(std::min(whole.size() + 1, text.size()));
        }
    }

    void check_services(const statement& services, const std::string& scope) {
        std::vector<std::string_view> keywords(services::service_keywords().begin(),
                                               services::service_keywords().end());
        keywords.emplace_back("after-settling");
        for (const statement& each : services.block) {
            check_spelling(each, scope, keywords);
            if (is_among(each.name(), services::step_options())) {
                check_single(each, scope);
                continue;
            }
            const std::string step = scope + "/" + words_of(each);
            if (is_named(each, {"mount", "links", "unit", "ocf", "command"}) &&
                std::ranges::any_of(words_of(each), [](unsigned char c) { return c < ' '; })) {
                add(mistake_kind::control_character, step,
                    {fmt::format("the name of this step '{}' has a control character", each.name()),
                     each.where, "remove that character"});
            }
            check_mount(each, step);
            for (const statement& option : each.block) {
                check_spelling(option, step, services::step_options());
                check_single(option, step);
                if (each.name() == "ocf" && each.words.size() > 1 && !is_for_any_agent(option)) {
                    check_parameter(option, step, each.words[1], services::step_options());
                }
            }
        }
    }

    std::vector<mistake> found() { return std::move(found_); }

private:
    void add(mistake_kind kind, std::string subject, error what) {
        found_.push_back({kind, std::move(subject), std::move(what)});
    }

    bool check_spelling(const statement& of, const std::string& scope, keyword_list keywords = {}) {
        auto wrong = misspelling(of, keywords);
        if (wrong) {
            add(wrong->kind, scope + "/" + wrong->subject, std::move(wrong->what));
        }
        return !wrong;
    }

    // A blank in the directory moves the type to the place of the options.
    void check_mount(const statement& of, const std::string& step) {
        constexpr std::string_view types[] = {"ext2", "ext3", "ext4",  "xfs",  "btrfs", "f2fs",
                                              "jfs",  "gfs2", "ocfs2", "vfat", "auto"};
        if (of.name() == "mount" && of.words.size() > 3 && !is_among(of.words[3], types) &&
            (is_among(of.words.back(), types) || of.words[3].find('/') != std::string::npos)) {
            add(mistake_kind::split_path, step,
                {fmt::format("this 'mount' takes '{}' for the type of the file system",
                             shown(of.words[3])),
                 of.where, "put a directory with a blank in double quotes"});
        }
    }

    // Only the last such statement of a scope has an effect.
    void check_single(const statement& of, const std::string& scope) {
        const statement* const earlier = std::exchange(last_[scope + "/" + of.name()], &of);
        if (earlier != nullptr && (earlier->words != of.words || of.has_block)) {
            note_replaced(*earlier, of, scope,
                          of.has_block                          ? "merge the two blocks"
                          : is_named(of, {"prefer", "exclude"}) ? "list all nodes in one statement"
                          : is_named(of, {"check"})             ? "join the two commands by &&"
                                                                : "remove one of the two");
        }
    }

    void note_replaced(const statement& earlier, const statement& later, const std::string& scope,
                       const char* remedy) {
        add(mistake_kind::repeated, scope + "/" + words_of(earlier) + "/" + words_of(later),
            {fmt::format("this '{}' replaces that of line {}, which has no effect",
                         shown(later.name()), line_of(earlier)),
             later.where, remedy});
    }

    void check_section(const statement& section, const std::string& scope) {
        if (section.name() == "common" && section.words.size() > 1) {
            add(mistake_kind::ignored_words, words_of(section),
                {"the words after 'common' are ignored, so this block applies to all resources",
                 section.where, "write: common { ... } or resource NAME { ... }"});
        }
        for (const statement& each : section.block) {
            const bool is_spelled_well = check_spelling(each, scope, daemon::policy_keywords());
            if (each.name() == "handlers") {
                check_handlers(each, scope + "/handlers");
            } else if (!is_named(each, {"with", "apart", "after"})) {
                check_single(each, scope);
            }
            if (each.name() == "services") {
                check_services(each, fmt::format("{}/services {}", scope, ++blocks_[scope]));
            } else if (each.name() == "rehearse") {
                check_rehearsal(each, scope + "/rehearse");
            } else if (is_spelled_well && is_named(each, {"prefer", "exclude"})) {
                check_nodes(each, scope);
            }
        }
        if (section.name() == "resource") {
            check_exclusions(scope);
        }
    }

    void check_rehearsal(const statement& of, const std::string& scope) {
        for (const statement& option : of.block) {
            check_spelling(option, scope);
            check_single(option, scope);
        }
    }

    void check_exclusions(const std::string& scope) {
        const statement* const common = last_["common/exclude"];
        const statement* const own = last_[scope + "/exclude"];
        if (common == nullptr || own == nullptr) {
            return;
        }
        for (const std::string& node : common->words) {
            if (std::ranges::count(own->words, node) == 0) {
                add(mistake_kind::lost_exclusion, fmt::format("{}/{}", scope, node),
                    {fmt::format("this 'exclude' replaces that of 'common', so {} may run on {}",
                                 shown(scope), shown(node)),
                     own->where,
                     "list that node here too, or move its exclusion from 'common' into the "
                     "resources that need it"});
            }
        }
    }

    void check_nodes(const statement& of, const std::string& scope) {
        const std::vector<std::string_view> known(around_.nodes.begin(), around_.nodes.end());
        for (const std::string& node : std::span(of.words).subspan(1)) {
            if (known.empty() || is_among(node, known)) {
                continue;
            }
            add(of.name() == "exclude" ? mistake_kind::unknown_excluded_node
                                       : mistake_kind::unknown_node,
                fmt::format("{}/{} {}", scope, of.name(), node),
                {fmt::format("'{}' names the node '{}', which corosync.conf does not list",
                             of.name(), shown(node)),
                 of.where,
                 is_among(node, daemon::policy_keywords())
                     ? "add the missing ; before that word"
                     : fmt::format("spell it as the nodelist does, without commas: {}",
                                   fmt::join(known, " "))});
        }
    }

    // Pacemaker's meta attributes, and the tracing of the agents' shell library.
    static bool is_for_any_agent(const statement& option) {
        return is_among(option.name(), services::step_options()) ||
               option.name().starts_with("CRM_meta_") ||
               is_named(option, {"trace_ra", "trace_file", "trace_dir", "OCF_CHECK_LEVEL"});
    }

    void check_parameter(const statement& option, const std::string& scope,
                         const std::string& agent, keyword_list others = {}) {
        const auto described = around_.parameters.find(agent);
        std::string name = option.name();
        std::ranges::replace(name, '-', '_'); // as fence agents do
        if (described == around_.parameters.end() || described->second.contains(name) ||
            described->second.contains(option.name())) {
            return;
        }
        std::vector<std::string_view> known(described->second.begin(), described->second.end());
        known.insert(known.end(), others.begin(), others.end());
        add(mistake_kind::unknown_parameter, scope + "/" + name,
            {fmt::format("the agent {} has no parameter '{}'", shown(agent), shown(option.name())),
             option.where, advice(name, known, "see the agent's manual page")});
    }

    // Blocks of one name add up. `notify log` and `then nothing` cancel the statements before them.
    void check_handlers(const statement& block, const std::string& scope) {
        for (const statement& each : block.block) {
            check_spelling(each, scope);
            const std::string value = each.words.size() > 1 ? each.words[1] : "";
            if (each.has_block) {
                check_handlers(each, scope + "/" + each.name());
            } else if (each.name() == "limit") {
                check_single(each, scope);
            } else if (is_named(each, {"notify", "then", "otherwise"})) {
                const bool cancels = value == "log" || value == "nothing";
                const statement* const earlier =
                    std::exchange(last_[scope + "/" + each.name()], cancels ? nullptr : &each);
                if (cancels && earlier != nullptr) {
                    note_replaced(*earlier, each, scope, "remove one of the two");
                }
            }
            if (each.name() == "notify" && value == "mail" && !around_.has_sendmail) {
                add(mistake_kind::no_sendmail, scope,
                    {"no mail can be sent, because this node has no program sendmail", each.where,
                     "install a mail transfer agent, or use 'notify command'"});
            }
        }
    }

    static std::string agent_of(const statement& device) {
        const auto found = std::ranges::find(device.block, "agent", &statement::name);
        return found != device.block.end() ? found->words.back() : "";
    }

    void check_fencing(const statement& section) {
        for (const statement& each : section.block) {
            if (each.name() == "device") {
                fence_agents_[each.words.back()] = agent_of(each);
            }
        }
        for (const statement& each : section.block) {
            check_spelling(each, "fencing");
            if (each.name() == "node") {
                check_nodes(each, "fencing");
            }
            is_named(each, {"node", "device"}) ? check_device(each, "fencing")
                                               : check_single(each, "fencing");
        }
    }

    // A node, a method or a device. The parser refuses an option that is repeated.
    void check_device(const statement& of, const std::string& outer) {
        const std::string scope = outer + "/" + words_of(of);
        const std::string agent =
            of.name() == "device" ? fence_agents_[of.words.back()] : agent_of(of);
        for (const statement& each : of.block) {
            check_spelling(each, scope);
            if (each.has_block) {
                check_device(each, scope);
            } else if (of.name() == "node" && each.name() == "delay") {
                check_single(each, scope);
            } else if (!is_named(each, {"agent", "action", "option", "device"})) {
                check_parameter(each, scope, agent);
            }
        }
    }

    const surroundings& around_;
    std::map<std::string, const statement*> last_;    // by scope and keyword
    std::map<std::string, unsigned> blocks_;          // of services, by scope
    std::map<std::string, std::string> fence_agents_; // by device
    std::vector<mistake> found_;
};

} // namespace

std::vector<mistake> find_mistakes(std::string_view text, const std::string& file,
                                   const surroundings& around) {
    const auto document = settings::parse_document(text, file).value_or(std::vector<statement>{});
    mistake_finder finder(around);
    finder.check_comments(plain_text(std::string(text), file).value_or(""), file);
    finder.check_document(document);
    std::vector<mistake> all = finder.found();
    // A password that lacks its quotes may have become the name of a statement.
    const std::vector<std::string> secrets = settings::mask_secrets(text).secrets;
    for (mistake& each : all) {
        if (each.kind == mistake_kind::unknown_parameter) {
            each.what.what = settings::hide_secrets(each.what.what, secrets);
        }
    }
    return all;
}

std::vector<mistake> mistakes_in_services(const statement& services, const surroundings& around) {
    mistake_finder finder(around);
    finder.check_services(services, "services");
    return finder.found();
}

std::optional<error> misspelling_in(const statement& of, keyword_list keywords) {
    const auto wrong = misspelling(of, keywords);
    return wrong ? std::optional(wrong->what) : std::nullopt;
}

bool take_accepted(const mistake& found, std::vector<mistake>& accepted) {
    const auto same = std::ranges::find_if(accepted, [&found](const mistake& each) {
        return each.kind == found.kind && each.subject == found.subject;
    });
    if (same == accepted.end()) {
        return false;
    }
    accepted.erase(same);
    return true;
}

} // namespace lockstep::lint
