// A message for people, and the program that delivers it.
#pragma once

#include <string>

#include "daemon/base/process/shell.hpp"
#include "daemon/handlers/rules.hpp"

namespace lockstep::handlers {

struct notice {
    std::string subject; // "alpha: resource r0: split-brain"
    std::string line;    // all of it, for a log
    std::string text;    // all of it, for a mail
};

// The program has no limit yet.
inline daemon::program delivery_of(const notice& what, const addressee& to) {
    if (to.by == addressee::way::mail) {
        return {{"sendmail", "-i", "-t"},
                "To: " + to.to + "\nSubject: " + what.subject + "\n\n" + what.text,
                {}};
    }
    daemon::program made = daemon::shell_program(to.to);
    made.input = what.subject + "\n\n" + what.text;
    return made;
}

} // namespace lockstep::handlers
