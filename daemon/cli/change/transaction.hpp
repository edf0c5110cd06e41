// Runs the steps of a change, and after a failure their inverses. No I/O.
//
//   the action          going forward        after a final step, or going backward
//   succeeds            the next step        the next step
//   fails               go backward          stop; an administrator repeats the command
//   lacks a node        go backward          stop until that node is online
//   is to be repeated   stop for a moment    stop for a moment
//
// The journal is stored before each action, so a new driver repeats at most that one.
#pragma once

#include <set>
#include <string>

#include "daemon/cli/change/journal.hpp"

namespace lockstep::change {

// Codes of errors. The others mean that the action has failed.
constexpr int code_lost = -1001;    // this driver has no majority, or another one has taken over
constexpr int code_not_yet = -1002; // the action is to be repeated later

class site {
public:
    virtual ~site() = default;

    virtual const std::string& self() const = 0;
    // Stores it on a majority, and returns the nodes that are online.
    virtual result<std::set<std::string>> store(const journal& what, revision base) = 0;
    // The action names only online nodes. It may add warnings to the journal.
    virtual result<> perform(const action& what, journal& of) = 0;
    virtual void tell(const std::string& line) = 0;
};

// The journal of a new change, which follows one that has ended.
journal following(const journal& last, std::uint64_t id, std::string command,
                  std::vector<step> steps);

// Makes this process the driver, and returns when the change has ended or stopped; the journal says
// which. It also runs the deferred actions of the online nodes. An error: the journal could not be
// stored, or an action had the code `code_lost`.
result<> drive(journal& it, site& where);

// Whether `self` should go on with a change that has no driver, without being asked to.
bool should_take_over(const journal& it, const std::string& self,
                      const std::set<std::string>& online);

} // namespace lockstep::change
