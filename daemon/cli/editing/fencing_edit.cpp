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

// As in lockstep.conf, a backslash within quotes escapes only a quote or a backslash.
static bool read_value(std::istream& from, std::string& value) {
    if (from.peek() != '"') {
        return static_cast<bool>(from >> value);
    }
    from.ignore();
    for (char each = 0; from.get(each) && each != '"'; value += each) {
        if (each == '\\' && (from.peek() == '"' || from.peek() == '\\')) {
            from.get(each);
        }
    }
    return static_cast<bool>(from);
}

std::string read_device(std::istream& input) {
    std::string line;
    for (char each = 0; line.size() <= device_bytes_max && input.get(each) && each != '\n';) {
        line += each;
    }
    return line;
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
            !read_value(words, value) || words.peek() != ' ') {
            return refuse("its option number " + std::to_string(number) + " is not NAME=VALUE");
        }
        made << " " << name << " " << std::quoted(value) << ";";
    }
    return made.str() + " }";
}

static const statement* section_of(const std::vector<statement>& all, const std::string& node) {
    for (const statement& each : all) {
        const statement* const found =
            each.words[0] == "fencing" ? find(each.block, {"node", node}) : nullptr;
        if (found != nullptr && found->body != 0) {
            return found;
        }
    }
    return nullptr;
}

// The edits run from the end of the text, so that the places before them stay valid.
static std::string with_options(std::string text, const statement& earlier,
                                const std::string& source, const statement& wanted) {
    const auto text_of = [&source](const statement& it) {
        return source.substr(it.begin, it.end - it.begin);
    };
    statement section = earlier;
    for (const statement& each : wanted.block) {
        if (find(earlier.block, {each.words[0]}) == nullptr) {
            const std::size_t size = text.size();
            text = with_appended(std::move(text), section, text_of(each));
            section.end += text.size() - size;
        }
    }
    for (auto each = earlier.block.rbegin(); each != earlier.block.rend(); ++each) {
        const std::string& name = each->words[0];
        if (const statement* const own = find(wanted.block, {name})) {
            text = with_replaced(std::move(text), *each, text_of(*own));
        } else if (name != "delay" && name != "device" && name != "method") {
            text = without(std::move(text), *each);
        }
    }
    return text;
}

result<std::string> with_fencing(const std::string& settings, const std::string& node,
                                 const std::string& statement) {
    return parse_outline(settings).and_then([&](const auto& all) -> result<std::string> {
        if (const editing::statement* const earlier = section_of(all, node)) {
            return parse_outline(statement).map([&](const auto& wanted) {
                return with_options(settings, *earlier, statement, wanted.at(0));
            });
        }
        const editing::statement* const section = find(all, {"fencing"});
        return section == nullptr || section->body == 0
                   ? settings + "\nfencing {\n    " + statement + "\n}\n"
                   : with_appended(settings, *section, statement);
    });
}

} // namespace lockstep::editing
