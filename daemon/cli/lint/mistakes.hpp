// Finds statements of lockstep.conf that are valid, but do not mean what they seem to. No I/O.
//
// Earlier releases accepted such files, and nodes of two releases must agree on their meaning. So
// the parsers read them as before: the daemon and doctor warn, and apply refuses only new mistakes.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/document.hpp"

namespace lockstep::lint {

enum class mistake_kind : std::uint8_t {
    repeated,
    missing_semicolon,
    ignored_words,
    single_quotes,
    hidden_line,
    control_character,
    unknown_node,
    unknown_excluded_node,
    lost_exclusion,
    unknown_parameter,
    no_sendmail,
    split_path,
};

struct mistake {
    mistake_kind kind = mistake_kind::repeated;
    // Identifies it across edits of other lines: the enclosing blocks and the words at fault. It
    // may hold a secret.
    std::string subject;
    error what; // it quotes no value, because monitors show it to other users
};

// What is not known is not checked.
struct surroundings {
    std::vector<std::string> nodes{}; // as the daemon names those of corosync
    // By agent, as the file names it: "heartbeat:apache" or "fence_ipmilan".
    std::map<std::string, std::set<std::string>> parameters{};
    bool has_sendmail = true;
};

// `text` is a whole lockstep.conf. A syntax error is the parser's to report.
std::vector<mistake> find_mistakes(std::string_view text, const std::string& file,
                                   const surroundings& around);
// For a recipe.
std::vector<mistake> mistakes_in_services(const settings::statement& services,
                                          const surroundings& around);
// The mistakes of spelling in one statement. `keywords`: those that may follow it.
std::optional<error> misspelling_in(const settings::statement& of,
                                    std::span<const std::string_view> keywords);

// Removes one equal mistake from `accepted`, and says whether there was one.
bool take_accepted(const mistake& found, std::vector<mistake>& accepted);

} // namespace lockstep::lint
