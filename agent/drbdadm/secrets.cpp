#include "agent/drbdadm/secrets.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "kernel/options/hidden_secret.hpp"

namespace lockstep::drbdadm {

static bool is_secret(const std::string& word) {
    return word.starts_with(options::secret_argument);
}

static std::string found_in_path(const std::string& program) {
    const char* const path = std::getenv("PATH");
    std::istringstream directories(path != nullptr && program.find('/') == std::string::npos ? path
                                                                                             : "");
    for (std::string each; std::getline(directories, each, ':');) {
        if (std::string file = fmt::format("{}/{}", each.empty() ? "." : each, program);
            ::access(file.c_str(), X_OK) == 0) {
            return file;
        }
    }
    return program;
}

// A wrapper script may have effects, so the program is read and not asked.
static bool takes_hidden_secret(const std::string& program) {
    std::ifstream file(found_in_path(program), std::ios::binary);
    for (std::string text; std::getline(file, text, '\0');) {
        if (text.ends_with(options::secret_variable)) {
            return true;
        }
    }
    return false;
}

run_request with_hidden_secret(run_request what) {
    if (std::ranges::none_of(what.words, is_secret) || !takes_hidden_secret(what.words.front())) {
        return what;
    }
    for (std::string& word : what.words) {
        if (is_secret(word)) {
            what.environment.push_back(fmt::format("{}={}", options::secret_variable,
                                                   word.substr(options::secret_argument.size())));
            word = options::hidden_secret_argument;
        }
    }
    return what;
}

command_words with_masked_secret(command_words words) {
    std::ranges::replace_if(words, is_secret, fmt::format("{}***", options::secret_argument));
    return words;
}

} // namespace lockstep::drbdadm
