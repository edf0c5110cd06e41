#include "kernel/options/xml_help.hpp"

#include <fmt/format.h>

namespace lockstep::options {

std::string xml_help(const option_row& row) {
    switch (row.kind) {
    case kind::number: {
        std::string out =
            fmt::format("\t<option name=\"{}\" type=\"numeric\">\n"
                        "\t\t<min>{}</min>\n\t\t<max>{}</max>\n"
                        "\t\t<default>{}</default>\n"
                        "\t\t<unit_prefix>{}</unit_prefix>\n",
                        row.name, row.min, row.max, number_of(row, row.default_text), row.scale);
        if (!row.unit.empty()) {
            out += fmt::format("\t\t<unit>{}</unit>\n", row.unit);
        }
        return out + "\t</option>\n";
    }
    case kind::boolean:
        return fmt::format("\t<option name=\"{}\" type=\"boolean\">\n"
                           "\t\t<default>{}</default>\n\t</option>\n",
                           row.name, row.default_text);
    case kind::word: {
        if (row.name.starts_with("quorum")) {
            return fmt::format(
                "\t<option name=\"{}\" type=\"numeric-or-symbol\">\n\t\t<min>1</min>\n"
                "\t\t<max>32</max>\n\t\t<default>off</default>\n\t\t<symbol>off</symbol>\n"
                "\t\t<symbol>majority</symbol>\n\t\t<symbol>all</symbol>\n\t</option>\n",
                row.name);
        }
        std::string out = fmt::format("\t<option name=\"{}\" type=\"handler\">\n", row.name);
        for (const word_value& entry : row.words) {
            out += fmt::format("\t\t<handler>{}</handler>\n", entry.word);
        }
        return out + "\t</option>\n";
    }
    case kind::text:
        break;
    }
    return fmt::format("\t<option name=\"{}\" type=\"string\">\n\t</option>\n", row.name);
}

std::string xml_help(option_row row, topology in) {
    std::vector<word_value> words(row.words.begin(), row.words.end());
    std::erase_if(words,
                  [&](const word_value& each) { return !check_topology(in, row.name, each.word); });
    row.words = words;
    return xml_help(row);
}

std::string xml_help(section where, bool only_at_run_time) {
    std::string out;
    for (const option_row& row : rows(where)) {
        if (row.at_run_time || !only_at_run_time) {
            out += xml_help(row);
        }
    }
    return out;
}

} // namespace lockstep::options
