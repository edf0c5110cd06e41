#include "daemon/cli/setup/interview.hpp"
#include "daemon/base/process/installed.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/setup/plan.hpp"
#include "daemon/cli/setup/qnetd_host.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <iostream>

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace lockstep::setup {

namespace {

std::string wrong_name(const std::string& name) {
    return consists_of(name, "._-", 64) && consists_of(name.substr(0, 1), "", 1) && name != "all"
               ? ""
               : "a name has up to 64 letters and digits, with . _ - between them, and is not "
                 "'all'";
}

bool is_used_before(const answers& so_far, std::size_t at, std::string member::*field) {
    return std::any_of(so_far.nodes.begin(), so_far.nodes.begin() + at, [&](const member& each) {
        return each.*field == so_far.nodes.at(at).*field;
    });
}

std::string suggested_node(const answers& so_far, std::size_t at, const survey& here) {
    if (at == 0) {
        return here.host;
    }
    const auto is_new = [&](const std::string& name) {
        return name != so_far.nodes[0].name && name != so_far.nodes[1].name;
    };
    if (is_new(here.host)) {
        return here.host;
    }
    for (const doctor::corosync_node& each : here.cluster) {
        if (is_new(each.name)) {
            return each.name;
        }
    }
    return at == 2 ? "none" : "";
}

std::string suggested_address(const std::string& node, const survey& here) {
    const auto listed = std::find_if(here.cluster.begin(), here.cluster.end(),
                                     [&](const auto& each) { return each.name == node; });
    const std::string known =
        here.address_of(listed != here.cluster.end() ? listed->address : node);
    return known.empty() && node == here.host && !here.addresses.empty() ? here.addresses.front()
                                                                         : known;
}

std::string wrong_address(const answers& so_far, std::size_t at, const survey& here,
                          std::string member::*field) {
    const member& node = so_far.nodes.at(at);
    const bool is_six = (so_far.nodes[0].*field).find(':') != std::string::npos;
    in6_addr binary{};
    if (::inet_pton(is_six ? AF_INET6 : AF_INET, (node.*field).c_str(), &binary) != 1) {
        return fmt::format("it has to be an IPv{} address", is_six ? 6 : 4);
    }
    if (node.name == here.host &&
        std::count(here.addresses.begin(), here.addresses.end(), node.*field) == 0) {
        return fmt::format("this node has these: {}", fmt::join(here.addresses, " "));
    }
    return is_used_before(so_far, at, field) ? "another node has it" : "";
}

void add_node(std::vector<question>& all, answers& into, std::size_t at, const std::string& option,
              const std::string& text) {
    member& node = into.nodes.at(at);
    all.push_back({option, text, &node.name,
                   [&into, at](const survey& here) { return suggested_node(into, at, here); },
                   [&into, &node, at](const survey&) {
                       return is_used_before(into, at, &member::name) ? "it is named already"
                                                                      : wrong_name(node.name);
                   }});
    all.push_back({option + "-address", "Its IP address", &node.address,
                   [&node](const survey& here) { return suggested_address(node.name, here); },
                   [&into, at](const survey& here) {
                       return wrong_address(into, at, here, &member::address);
                   }});
    all.push_back({option + "-replication-address",
                   "Its IP address in a separate replication network",
                   &node.replication_address,
                   {},
                   [&into, at](const survey& here) {
                       return wrong_address(into, at, here, &member::replication_address);
                   },
                   true});
    // No disk is ever taken that nobody has named.
    all.push_back({option + "-disk", "Its disk", &node.disk, [](const survey&) { return ""; },
                   [&node](const survey&) {
                       return node.disk.starts_with("/dev/") &&
                                      consists_of(node.disk, "/._-:+=@", 255)
                                  ? ""
                                  : "it has to be a path below /dev, without blanks or quotes";
                   },
                   at == 2});
}

struct number_range {
    std::map<std::string, std::string> survey::*taken;
    unsigned lowest;
    unsigned usual;
    unsigned highest;
};

question number_question(const std::string& option, const std::string& text, std::string& answer,
                         const answers& so_far, number_range range) {
    const auto owner = [&so_far, range](const survey& here, const std::string& number) {
        const auto found = (here.*range.taken).find(number);
        return found == (here.*range.taken).end() || found->second == so_far.resource
                   ? ""
                   : found->second;
    };
    const auto first_free = [=](const survey& here) {
        unsigned number = range.usual;
        while (!owner(here, std::to_string(number)).empty()) {
            ++number;
        }
        return std::to_string(number);
    };
    const auto wrong = [=, &answer](const survey& here) {
        unsigned number = 0;
        std::from_chars(answer.data(), answer.data() + answer.size(), number);
        if (std::to_string(number) != answer || number < range.lowest || number > range.highest) {
            return fmt::format("it has to be a number from {} to {}", range.lowest, range.highest);
        }
        return owner(here, answer).empty() ? ""
                                           : fmt::format("resource {} has it", owner(here, answer));
    };
    return {option, text, &answer, first_free, wrong};
}

void add_takeover_means(std::vector<question>& all, answers& into) {
    const auto none = [](const survey&) { return "none"; };
    const auto lacks_vote = [&into](const survey& here) {
        return into.members().size() == 2 && here.cluster.size() <= 2 && !here.has_pacemaker &&
               !here.has_takeover_means &&
               (into.failover.empty() || into.failover == "lockstepd") && into.secure != "no";
    };
    all.push_back({"--quorum-device", "Host with corosync-qnetd for a third vote, or none",
                   &into.quorum_device, none,
                   [&into](const survey&) {
                       return into.quorum_device == "none" ? ""
                              : into.members().size() != 2 ? "three nodes need none"
                              : !qnetd_host::named(into.quorum_device)
                                  ? "it has to be HOST or USER@HOST"
                                  : "";
                   },
                   false, lacks_vote});
    const auto wrong_device = [](const member& node) {
        const auto parsed = editing::fencing_statement(node.name, node.fencing);
        return parsed ? "" : parsed.error().what + "; " + parsed.error().remedy;
    };
    all.push_back({"--first-fencing",
                   "Fencing device of the first node (AGENT NAME=VALUE ...), or none",
                   &into.nodes[0].fencing, none,
                   [&into, wrong_device](const survey&) {
                       return into.nodes[0].fencing == "none" ? "" : wrong_device(into.nodes[0]);
                   },
                   false, lacks_vote});
    all.push_back({"--second-fencing", "Fencing device of the second node", &into.nodes[1].fencing,
                   [](const survey&) { return ""; },
                   [&into, wrong_device](const survey&) {
                       const bool is_none = into.nodes[1].fencing == "none";
                       return into.nodes[0].fencing.empty()
                                  ? (is_none ? "" : "the first node needs one too")
                                  : wrong_device(into.nodes[1]);
                   },
                   false, [&into](const survey&) { return !into.nodes[0].fencing.empty(); }});
}

// It may hold a password.
std::string shown(const question& what) {
    return what.option.ends_with("-fencing")
               ? "'" + what.answer->substr(0, what.answer->find(' ')) + " ...'"
               : *what.answer;
}

std::string wrong_failover(const answers& so_far, const survey& here) {
    if (so_far.has_takeover_means() && so_far.failover != "lockstepd") {
        return "setup configures a quorum device and fencing only for lockstepd";
    }
    if (so_far.failover == "manual") {
        return so_far.members().size() == so_far.replicas().size()
                   ? ""
                   : "then a third node has nothing to vote on";
    }
    if (so_far.failover == "pacemaker") {
        return here.has_pacemaker && !here.cluster.empty() ? ""
                                                           : "Pacemaker's cluster has to run first";
    }
    if (so_far.failover == "lockstepd") {
        return here.has_corosync ? ""
                                 : "that needs corosync: " + daemon::install_command("corosync");
    }
    return "it has to be manual, lockstepd or pacemaker";
}

result<> ask(const question& what, const survey& here, std::istream& person, std::ostream& out) {
    const std::string suggested = what.suggestion(here);
    for (;;) {
        out << what.text << (suggested.empty() ? "" : " [" + suggested + "]") << ": " << std::flush;
        std::string line;
        if (!std::getline(person, line)) {
            return fail("no answer; nothing was changed", what.option);
        }
        line.erase(line.find_last_not_of(" \t\r") + 1).erase(0, line.find_first_not_of(" \t"));
        *what.answer = line.empty() ? suggested : line;
        const std::string objection = what.objection(here);
        if (objection.empty()) {
            return {};
        }
        out << "  " << objection << "\n";
    }
}

result<> take(const question& what, const survey& here) {
    if (what.answer->empty()) {
        *what.answer = what.suggestion(here);
    }
    if (what.answer->empty()) {
        return fail("this option is needed", what.option, "lockstep setup --help lists all");
    }
    const std::string objection = what.objection(here);
    return objection.empty() ? result<>() : fail(objection, what.option + " " + shown(what));
}

void introduce(const survey& here, std::ostream& out) {
    out << fmt::format("This is {}, at {}.\n", here.host, fmt::join(here.addresses, " "));
    for (const unused_disk& each : here.disks) {
        out << fmt::format("  not in use: {}  {}{}\n", each.path, each.size,
                           each.content.empty() ? "" : ", holds " + each.content);
    }
}

} // namespace

std::vector<question> questions_for(answers& into) {
    std::vector<question> all = {{"--resource", "Name of the resource", &into.resource,
                                  [](const survey&) { return "r0"; },
                                  [&into](const survey&) { return wrong_name(into.resource); }}};
    add_node(all, into, 0, "--first", "Node whose data is kept");
    add_node(all, into, 1, "--second", "Node that gets a copy");
    add_node(all, into, 2, "--third", "Node that only votes, or none");
    add_takeover_means(all, into);
    all.push_back({"--failover", "Failover: manual, lockstepd or pacemaker", &into.failover,
                   [&into](const survey& here) {
                       if (const auto earlier = here.file(resource_file_of(into));
                           earlier && earlier->find("lockstep fence-peer") != std::string::npos) {
                           return "lockstepd";
                       }
                       return here.has_pacemaker && !here.cluster.empty() ? "pacemaker"
                              : into.members().size() == 3 || into.has_takeover_means()
                                  ? "lockstepd"
                                  : "manual";
                   },
                   [&into](const survey& here) { return wrong_failover(into, here); }});
    all.push_back({"--secure", "Encrypt the traffic between the nodes: yes or no", &into.secure,
                   [&into](const survey& here) {
                       const auto earlier = here.file(resource_file_of(into));
                       return !earlier || earlier->find("tls yes;") != std::string::npos ? "yes"
                                                                                         : "no";
                   },
                   [&into](const survey&) {
                       return into.is_secure()      ? ""
                              : into.secure != "no" ? "it has to be yes or no"
                              : into.has_takeover_means()
                                  ? "the keys and passwords of the devices need that"
                                  : "";
                   }});
    all.push_back({"--token",
                   "Milliseconds after which corosync counts a silent node as lost",
                   &into.token,
                   {},
                   [&into](const survey&) {
                       unsigned time = 0;
                       std::from_chars(into.token.data(), into.token.data() + into.token.size(),
                                       time);
                       return std::to_string(time) == into.token && time >= 200 && time <= 300'000
                                  ? ""
                                  : "it has to be a number from 200 to 300000";
                   },
                   true});
    all.push_back(number_question("--minor", "The N of /dev/drbdN", into.minor, into,
                                  {&survey::minors, 0, 0, (1U << 20) - 1}));
    all.push_back(
        number_question("--port", "TCP port", into.port, into, {&survey::ports, 1, 7789, 65535}));
    return all;
}

result<> interview(answers& into, const survey& here, std::istream* person, std::ostream& out) {
    if (person != nullptr) {
        introduce(here, out);
    } else if (into.nodes[0].name.empty()) {
        // Each node would suggest itself.
        return fail("this option is needed", "--first", "name the node whose data is kept");
    } else if (into.secure.empty()) {
        const auto is_given = [](const std::string& word) {
            return !word.empty() && word != "none";
        };
        // Scripts for earlier releases copy no keys.
        into.secure =
            is_given(into.quorum_device) || is_given(into.nodes[0].fencing) ? "yes" : "no";
    }
    for (const question& each : questions_for(into)) {
        if (each.answer->empty() && (each.is_optional || (each.is_due && !each.is_due(here)))) {
            continue;
        }
        if (each.option.starts_with("--third-") && into.members().size() == 2) {
            if (!each.answer->empty()) {
                return fail("there is no third node", each.option, "name it by --third");
            }
            continue;
        }
        result<> answered = person != nullptr && each.answer->empty()
                                ? ask(each, here, *person, out)
                                : take(each, here);
        if (!answered) {
            return answered;
        }
        if (each.is_due && *each.answer == "none") {
            each.answer->clear();
        }
    }
    for (const member& each : into.members()) {
        if (each.replication_address.empty() != into.nodes[0].replication_address.empty() &&
            !(each.disk.empty() && each.replication_address.empty())) {
            return fail("the replication addresses do not match the disks", each.name,
                        "give one for each node with a disk, or for none");
        }
    }
    // An earlier release, or a node without systemd, sets the resource up for Pacemaker alone.
    into.is_beside_lockstepd =
        into.failover == "pacemaker" && here.has_systemd &&
        here.file(resource_file_of(into)).value_or("").find("crm-fence-peer") == std::string::npos;
    return {};
}

result<> confirm(const std::string& question, const std::string& outcome) {
    std::cout << question << " [y/N] " << std::flush;
    std::string line;
    if (!std::getline(std::cin, line)) {
        std::cout << std::endl;
        return fail(outcome + ", because nobody answered", {}, "add --yes in a script");
    }
    return line == "y" || line == "Y" || line == "yes" ? result<>{} : fail(outcome);
}

std::string command_line_of(answers given) {
    std::string line = "lockstep setup";
    for (const question& each : questions_for(given)) {
        const bool begins_line =
            each.answer == &given.failover ||
            std::any_of(given.nodes.begin(), given.nodes.end(), [&](const member& node) {
                return each.answer == &node.name && node.name != "none";
            });
        if (!each.answer->empty()) {
            line +=
                fmt::format("{}{} {}", begins_line ? " \\\n    " : " ", each.option, shown(each));
        }
    }
    return line;
}

bool consists_of(const std::string& text, std::string_view marks, std::size_t length_max) {
    return !text.empty() && text.size() <= length_max &&
           std::all_of(text.begin(), text.end(), [&](char each) {
               return std::isalnum(static_cast<unsigned char>(each)) != 0 ||
                      marks.find(each) != std::string_view::npos;
           });
}

} // namespace lockstep::setup
