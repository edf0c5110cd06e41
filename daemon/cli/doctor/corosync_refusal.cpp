#include "daemon/cli/doctor/corosync_refusal.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace lockstep::doctor {

namespace {

struct way_out {
    std::string_view reason; // a part of it
    std::string_view remedy; // {}: what stands in quotes or behind "open" there
};

constexpr way_out ways_out[] = {
    {"Can't open logfile", "mkdir -p {}, or name another file in logging {{ logfile: ... }}"},
    {"authkey", "corosync-keygen on one node, and a copy of {} on the others"},
    {"only valid for the Knet", "transport: knet, or take out crypto_cipher and crypto_hash"},
    {"No valid name found for local host",
     "one ring0_addr in the nodelist is an address of this host, as `ip address` shows it"},
    {"must have a 'name'", "add to each node what `uname -n` says there: name: ..."},
};

// "/var/log/x" in: Can't open logfile '/var/log/x/y.log' for reason ...
std::string_view path_in(std::string_view reason) {
    const std::size_t begin = std::min(reason.find('/'), reason.size());
    const std::string_view rest = reason.substr(begin);
    return rest.substr(0, rest.find_first_of("':"));
}

std::string remedy_for(std::string_view reason) {
    for (const way_out& each : ways_out) {
        if (reason.find(each.reason) != reason.npos) {
            std::string_view path = path_in(reason);
            if (reason.find("logfile") != reason.npos) {
                path = path.substr(0, path.rfind('/'));
            }
            return fmt::format(fmt::runtime(each.remedy), path);
        }
    }
    return "see corosync.conf(5), and check the file with corosync -t";
}

} // namespace

std::string refusal_in(std::string_view said) {
    constexpr std::string_view subsystem = "[MAIN  ] ";
    constexpr std::string_view parser = "parse error in config: ";
    while (!said.empty()) {
        std::string_view line = said.substr(0, said.find('\n'));
        said.remove_prefix(std::min(line.size() + 1, said.size()));
        const std::size_t of_log = line.find(subsystem);
        if (of_log != line.npos && line.substr(0, of_log).find("error") == line.npos) {
            continue; // it goes on after a warning
        }
        line.remove_prefix(of_log == line.npos ? 0 : of_log + subsystem.size());
        line.remove_prefix(line.starts_with(parser) ? parser.size() : 0);
        if (!line.empty()) {
            return std::string(line);
        }
    }
    return {};
}

void check_start(const setup& all, findings& into) {
    if (!all.corosync_refusal.empty() && !into.has_corosync_error()) {
        into.error(all.corosync->file,
                   fmt::format("corosync does not start with it: {}", all.corosync_refusal),
                   remedy_for(all.corosync_refusal));
    }
}

} // namespace lockstep::doctor
