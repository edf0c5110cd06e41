#include "daemon/cli/editing/fencing_edit.hpp"

#include <algorithm>
#include <cctype>
#include <iomanip>
#include <sstream>

#include "daemon/cli/editing/outline.hpp"

namespace lockstep::editing {

static bool is_name(const std::string& word) {
    return !word.empty() && std::ranges::all_of(word, [](unsigned char each) {
        return std::isalnum(each) != 0 || each == '_' || each == '-';
    });
}

static bool is_control(unsigned char each) {
    return std::iscntrl(each) != 0;
}

result<std::string> fencing_statement(const std::string& node, const std::string& device) {
    const auto refuse = [&node](const std::string& why) {
        return fail(why, "the fencing device of " + node,
                    "write it as: fence_ipmilan ip=192.0.2.11 username=admin password=\"a b\"");
    };
    if (device.size() > device_bytes_max || std::ranges::any_of(device, is_control)) {
        return refuse("it is not one line of up to " + std::to_string(device_bytes_max) + " bytes");
    }
    std::istringstream words(device + " ");
    std::string agent;
    if (words >> agent; !agent.starts_with("fence_") || !is_name(agent)) {
        return refuse("it does not begin with the name of a fence agent");
    }
    std::ostringstream made;
    made << "node " << std::quoted(node) << " { agent " << agent << ";";
    for (int number = 1; !(words >> std::ws).eof(); ++number) {
        std::string name;
        std::string value;
        if (!std::getline(words, name, '=') || !is_name(name) || words.peek() == ' ' ||
            !(words >> std::quoted(value)) || words.peek() != ' ') {
            return refuse("its option number " + std::to_string(number) + " is not NAME=VALUE");
        }
        made << " " << name << " " << std::quoted(value) << ";";
    }
    return made.str() + " }";
}

result<std::string> with_fencing(const std::string& settings, const std::string& node,
                                 const std::string& statement) {
    return parse_outline(settings).map([&](const std::vector<editing::statement>& all) {
        const editing::statement* const section = find(all, {"fencing"});
        if (section == nullptr || section->body == 0) {
            return settings + "\nfencing {\n    " + statement + "\n}\n";
        }
        const editing::statement* const earlier = find(section->block, {"node", node});
        return earlier != nullptr ? with_replaced(settings, *earlier, statement)
                                  : with_appended(settings, *section, statement);
    });
}

} // namespace lockstep::editing
