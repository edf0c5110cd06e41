#include <csignal>

#include <algorithm>
#include <cstdlib>
#include <string>
#include <vector>

#include "agent/drbdsetup/console.hpp"
#include "agent/drbdsetup/program.hpp"
#include "kernel/options/hidden_secret.hpp"

int main(int count, char** words) {
    // A reader that goes away is noticed by the write that fails.
    ::signal(SIGPIPE, SIG_IGN);
    std::vector<std::string> all(words, words + count);
    namespace options = lockstep::options;
    if (const char* const secret = std::getenv(options::secret_variable)) {
        std::ranges::replace(all, options::hidden_secret_argument,
                             std::string(options::secret_argument) + secret);
        ::unsetenv(options::secret_variable); // an engine would pass it to its handlers
    }
    return lockstep::drbdsetup::run_program(all, lockstep::control::runtime_directory(),
                                            lockstep::drbdsetup::standard_console());
}
