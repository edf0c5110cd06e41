// CLI11 for a precompiled header. Nothing calls this function: it makes Clang instantiate the usual
// kinds of options once, and not in each program.
#pragma once

#include <string>
#include <vector>

#include <CLI/CLI.hpp>

namespace lockstep::precompiled {

inline void use_cli(CLI::App& program, std::string& text, std::vector<std::string>& words,
                    unsigned& number, bool& flag) {
    program.add_option("--text", text);
    program.add_option("--words", words);
    program.add_option("--number", number);
    program.add_flag("--flag", flag);
}

} // namespace lockstep::precompiled
