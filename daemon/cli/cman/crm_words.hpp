// Pieces of crmsh's language.
#pragma once

#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace lockstep::cman {

// ` name="value"` for each.
std::string pairs_text(const std::map<std::string, std::string>& all);

// Takes out the values that crmsh can't keep: it reads its own text again, where a backslash before
// a quote, another one or the end is another word. The names of those.
std::vector<std::string> take_out_unwritable(std::map<std::string, std::string>& all);

// Lines that crmsh passes over.
std::string as_comment(std::string_view lines);

// Ids of one configuration. What may not be in one becomes '-', and a second one of a name gets a
// number.
class unique_ids {
public:
    std::string take(std::string_view wanted);

private:
    std::set<std::string> taken_;
};

} // namespace lockstep::cman
