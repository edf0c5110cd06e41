// The questions. Each is an option as well, and is not asked if that is given.
#pragma once

#include <functional>
#include <iosfwd>
#include <string>
#include <vector>

#include "daemon/cli/setup/answers.hpp"
#include "daemon/cli/setup/survey.hpp"

namespace lockstep::setup {

struct question {
    std::string option; // "--first-disk"
    std::string text;
    std::string* answer = nullptr;
    // By what was answered before it; empty: there is none.
    std::function<std::string(const survey&)> suggestion;
    // What is wrong with the answer; empty: nothing. Whatever passes can stand in a file or a
    // command as it is.
    std::function<std::string(const survey&)> objection;
    bool is_optional = false; // it is only an option, and is never asked
    // Otherwise it is asked only if this is null or true. The answer "none" then counts as empty.
    std::function<bool(const survey&)> is_due = nullptr;
};

// In their order; they refer to `into`.
std::vector<question> questions_for(answers& into);

// Fills in what is missing. Without `person` suggestions are taken.
result<> interview(answers& into, const survey& here, std::istream* person, std::ostream& out);

// The last question of a command, on the standard streams. Unless the answer is yes, it fails with
// `outcome`, such as "nothing was changed".
result<> confirm(const std::string& question, const std::string& outcome);

// What gives the same answers on another node.
std::string command_line_of(answers given);

// Whether the text has 1 to `length_max` letters, digits and `marks`.
bool consists_of(const std::string& text, std::string_view marks, std::size_t length_max);

} // namespace lockstep::setup
