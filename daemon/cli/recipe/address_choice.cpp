#include "daemon/cli/recipe/address_choice.hpp"

#include <algorithm>
#include <sstream>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "daemon/config/document.hpp"

namespace lockstep::recipe {

namespace {

using settings::statement;

bool names_address(const statement& of) {
    return std::ranges::any_of(
               of.words,
               [](const std::string& each) { return each.find("@address@") != each.npos; }) ||
           std::ranges::any_of(of.block, names_address);
}

std::size_t line_index_of(const statement& of) {
    return std::stoul(of.where.substr(of.where.rfind(':') + 1)) - 1;
}

result<std::string> step_of_agent(const std::string& agent) {
    std::istringstream words(agent);
    std::string name;
    words >> name;
    std::string made = fmt::format("    ocf {} {{ ", name);
    for (std::string word; words >> word;) {
        const std::size_t equals = word.find('=');
        if (equals == 0 || equals == word.npos || word.find_first_of("\"\\") != word.npos) {
            return fail("this is no parameter", "--address-agent " + word,
                        "write 'heartbeat:awsvip secondary_private_ip=192.0.2.10'");
        }
        made += fmt::format("{} \"{}\"; ", word.substr(0, equals), word.substr(equals + 1));
    }
    return made + "after-settling yes; }";
}

} // namespace

result<std::string> without_address_steps(const std::string& text, const std::string& file,
                                          const std::string& agent) {
    const auto document = settings::parse_document(text, file);
    const auto replacement = agent.empty() ? result<std::string>("") : step_of_agent(agent);
    if (!document || !replacement) {
        return tl::unexpected(document ? replacement.error() : document.error());
    }
    std::vector<std::string> lines;
    std::istringstream input(text);
    for (std::string line; std::getline(input, line);) {
        lines.push_back(line);
    }
    const std::vector<statement> steps =
        document->empty() ? std::vector<statement>{} : document->back().block;
    bool is_replaced = agent.empty();
    for (const statement& each : steps) {
        if (!names_address(each)) {
            continue;
        }
        // The statement has as many lines as it takes to be whole.
        std::string own;
        std::size_t end = line_index_of(each);
        auto parsed = settings::parse_document("{", file);
        while (!parsed && end < lines.size()) {
            parsed = settings::parse_document(own += std::exchange(lines[end++], "") + "\n", file);
        }
        if (!parsed || parsed->size() != 1 || parsed->front().words != each.words) {
            return fail("this step needs an address, and cannot be removed", each.where,
                        "give it lines of its own, or give --address without --address-agent");
        }
        if (each.name() == "address" && !std::exchange(is_replaced, true)) {
            lines[line_index_of(each)] = *replacement;
        }
    }
    if (!is_replaced) {
        return fail("it has no step 'address' for the agent to replace", file,
                    "leave --address-agent out");
    }
    return fmt::format("{}\n", fmt::join(lines, "\n"));
}

} // namespace lockstep::recipe
