// What DRBD 9 added, for a pair brought to the form of 8.4; and the blocks of `drbdsetup show`.
#include <algorithm>
#include <array>
#include <charconv>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "agent/config/parser.hpp"
#include "kernel/options/version_9.hpp"

namespace lockstep::config {

namespace {

constexpr std::size_t hosts_max = 32;
constexpr unsigned paths_max = 16;

// "8.4" or "8.4.11"
std::optional<version_numbers> version_of(std::string_view text) {
    version_numbers out{};
    std::size_t field = 0;
    for (const char* at = text.data(); field < out.size(); ++field) {
        const char* const end = text.data() + text.size();
        const auto [rest, failed] = std::from_chars(at, end, out[field]);
        if (failed != std::errc{}) {
            return std::nullopt;
        }
        if (rest == end) {
            return field == 0 ? std::nullopt : std::optional(out);
        }
        if (*rest != '.') {
            return std::nullopt;
        }
        at = rest + 1;
    }
    return std::nullopt;
}

// A connection may also name a host without its domain, if that is unambiguous.
host_section* host_called(const resource& owner, const std::string& name) {
    std::vector<host_section*> with_domain;
    for (const auto& host : owner.hosts) {
        if (host->has_name(name)) {
            return host.get();
        }
        if (!host->by_address && host->names_text().starts_with(name + ".")) {
            with_domain.push_back(host.get());
        }
    }
    return with_domain.size() == 1 ? with_domain.front() : nullptr;
}

} // namespace

// False if the current word starts no statement of DRBD 9.
bool parser::parse_statement_of_9(resource& owner) {
    if (token_.kind != token_kind::word) {
        return false;
    }
    if (token_.text == "connection") {
        parse_connection(owner);
        return true;
    }
    if (token_.text == "connection-mesh") {
        parse_mesh(owner);
        return true;
    }
    if (state_.from_show && token_.text == options::shows_written_statement) {
        owner.shows_written_defaults = true;
        expect(';');
        return true;
    }
    if (token_.text == "template-file") {
        parse_template_file(owner);
        return true;
    }
    return false;
}

// connection [NAME] { host A …; host B …; path { … } net { … } disk { … } volume N { … } }
void parser::parse_connection(resource& owner) {
    const position start = statement_;
    connections_.emplace_back().at = start;
    next();
    if (is_string()) {
        if (!state_.from_show) {
            state_.diag.warn(start, fmt::format("in resource {}: the name of a connection is "
                                                "deprecated and ignored",
                                                owner.name));
        }
        next();
    }
    if (!token_.is('{')) {
        return expected("{");
    }
    unsigned hosts = 0;
    unsigned paths = 0;
    while (!state_.stopped) {
        next();
        statement_ = here();
        if (token_.is('}') || !parse_connection_statement(owner, hosts, paths)) {
            break;
        }
    }
    end_connection();
    if (state_.stopped || state_.from_show) {
        return;
    }
    owner.has_drbd_9_form |=
        paths > 1 || std::ranges::any_of(connections_.back().ends, [](const connection::end& each) {
            return each.outside.has_value();
        });
    if (paths > paths_max) {
        state_.diag.error(
            start,
            fmt::format("in resource {}: {} paths in one connection; at most {} are supported",
                        owner.name, paths, paths_max));
    }
    if (hosts != 2 * std::max(paths, 1U)) {
        state_.diag.error(start, fmt::format("in resource {}: a connection has two hosts, but {} "
                                             "are given",
                                             owner.name, hosts));
    }
}

bool parser::parse_connection_statement(resource& owner, unsigned& hosts, unsigned& paths) {
    switch (word()) {
    case key::net:
        parse_connection_options(net_section);
        return true;
    case key::disk:
        parse_connection_options(disk_section);
        return true;
    case key::volume:
        parse_connection_volume();
        return true;
    default:
        break;
    }
    const std::string name = token_.kind == token_kind::word ? token_.text : std::string{};
    if (name == "host") {
        parse_connection_host();
        ++hosts;
        return true;
    }
    if (name == "path") {
        ++paths;
        expect('{');
        while (!state_.stopped && !next().is('}')) {
            if (!parse_path_statement(owner, hosts)) {
                return false;
            }
        }
        return true;
    }
    if (state_.from_show && name == "_is_standalone") {
        connections_.back().is_standalone = true;
        expect(';');
        return true;
    }
    if (state_.from_show && (name == "_peer_node_id" || name == "_cstate" || name == "_name")) {
        expect_value();
        if (name == "_peer_node_id") {
            connections_.back().peer_node_id = token_.text;
        }
        expect(';');
        return true;
    }
    return unknown("host | path | net | disk | volume");
}

void parser::parse_connection_options(const option_section& section) {
    expect('{');
    option_list list = parse_option_block(section, connection_);
    merge(&section == &net_section ? connection_.net_options : connection_.disk_options,
          std::move(list));
}

// What a connection says is more specific than what its resource says.
void parser::replace(option_list& into, option_list from) {
    for (option& row : from) {
        std::erase_if(into, [&](const option& other) { return other.name == row.name; });
        into.push_back(std::move(row));
    }
}

void parser::end_connection() {
    connections_.back().net_options = std::move(connection_.net_options);
    connections_.back().disk_options = std::move(connection_.disk_options);
    connection_ = {};
}

// A pair has no use for a host without an address, so such a file needs no DRBD 9 mode.
bool parser::has_drbd_9_form(const resource& owner) const {
    const auto is_plain = [](const auto& host) {
        return host->node_id && !host->proxy && host->stacked_on.empty();
    };
    const bool has_no_address = std::ranges::none_of(
        owner.hosts, [](const auto& host) { return host->address.has_value(); });
    return !owner.hosts.empty() && std::ranges::all_of(owner.hosts, is_plain) &&
           (state_.doc.is_drbd_9_mode || (has_no_address && owner.hosts.size() != 2));
}

void parser::apply_connection(resource& owner) {
    owner.has_drbd_9_form |=
        connections_.size() > 1 || (!state_.from_show && has_drbd_9_form(owner));
    if (owner.has_drbd_9_form && connections_.empty() && owner.hosts.size() == 2 &&
        (owner.hosts[0]->address || owner.hosts[1]->address)) {
        connection& implied = connections_.emplace_back();
        implied.at = owner.start;
        for (const auto& host : owner.hosts) {
            implied.ends.push_back(
                {host->names.empty() ? "" : host->names.front(), {}, {}, host->at});
        }
    }
    if (owner.has_drbd_9_form || state_.from_show) {
        owner.connections = connections_;
    }
    if (owner.has_drbd_9_form) {
        connections_.clear();
    }
    for (const connection& only : connections_) {
        replace(owner.net_options, only.net_options);
        replace(owner.disk_options, only.disk_options);
    }
}

bool parser::parse_path_statement(resource& owner, unsigned& hosts) {
    statement_ = here();
    const key kind = word();
    if (state_.from_show && (kind == key::this_host || kind == key::remote_host)) {
        host_section& host = shown_host(owner, kind == key::remote_host);
        host.address = parse_plain_address();
        connections_.back().ends.push_back({{}, host.address, {}, statement_});
        expect(';');
        return true;
    }
    if (token_.kind == token_kind::word && token_.text == "host") {
        parse_connection_host();
        ++hosts;
        return true;
    }
    return unknown("host");
}

// host NAME; host NAME port N; host NAME address ADDRESS; each may end with `via outside-address
// ADDRESS`
void parser::parse_connection_host() {
    connection::end found{expect_string(), {}, {}, statement_};
    next();
    if (word() == key::address) {
        found.address = parse_plain_address();
        next();
    } else if (token_.kind == token_kind::word && token_.text == "port") {
        found.port = expect_number();
        bounded(*found.port, "port", 1, 65535);
        next();
    }
    if (token_.kind == token_kind::word && token_.text == "via") {
        next();
        if (word() == key::proxy) {
            stop(here(), "'via proxy' in a connection is not supported\n\tRemove it, so that the "
                         "hosts connect directly; for a slow link, use protocol A with "
                         "on-congestion pull-ahead. A pair without connection sections can have "
                         "'proxy on HOST { ... }' in its host sections.");
        } else if (token_.text != "outside-address") {
            expected("outside-address");
        } else {
            found.outside = parse_plain_address();
            expect(';');
        }
    } else if (!token_.is(';')) {
        expected(found.address || found.port ? ";" : "address | port | ;");
    }
    connections_.back().ends.push_back(std::move(found));
}

void parser::apply_connection_hosts(resource& owner) {
    std::set<std::string> claimed;
    for (connection& each : owner.is_mesh() ? owner.connections : connections_) {
        if (each.only_names_hosts && !owner.is_mesh()) {
            continue; // a pair has no choice
        }
        for (connection::end& one : each.ends) {
            host_section* const found = host_called(owner, one.name);
            if (found == nullptr) {
                state_.diag.error(one.at,
                                  fmt::format("in resource {}: the connection names host {}, for "
                                              "which there is no section 'on {} {{ ... }}'",
                                              owner.name, one.name, one.name));
                continue;
            }
            host_section& host = *found;
            one.name =
                host.has_name(one.name) || host.names.empty() ? one.name : host.names.front();
            if (host.address) {
                claimed.insert(one.name + host.address->setup_text());
            }
            if (one.address && claimed.insert(one.name + one.address->setup_text()).second) {
                statement_ = one.at;
                claim_address(*one.address, {one.name});
            }
            one.host = &host;
            one.address = one.address ? one.address : host.address;
            if (one.port && one.address) {
                one.address->port = *one.port;
            }
            if (!owner.is_mesh() || !host.address) {
                host.address = one.address;
            }
        }
    }
}

void parser::complete_mesh(resource& owner) {
    const auto refuse = [&](const position& at, const std::string& why) {
        state_.diag.error(at, fmt::format("in resource {}: {}", owner.name, why));
    };
    for (const auto& host : owner.hosts) {
        if (!host->node_id || host->proxy || !host->stacked_on.empty()) {
            refuse(host->at,
                   "with several connections or paths, each host needs a node-id and must not use "
                   "a proxy or be stacked");
        }
        for (volume& row : host->volumes) {
            row.is_in_mesh = true;
        }
    }
    const auto has_disk = [](const auto& host) {
        return !std::ranges::all_of(host->volumes, &volume::diskless);
    };
    if (owner.hosts.size() > 1 && owner.connections.empty() &&
        std::ranges::any_of(owner.hosts, has_disk)) {
        refuse(owner.start,
               "nothing connects its hosts: give them addresses, and add a connection-mesh");
    }
    std::set<std::set<const host_section*>> seen;
    for (const connection& each : owner.connections) {
        std::set<const host_section*> hosts;
        for (const connection::end& one : each.ends) {
            hosts.insert(one.host);
            if (one.host != nullptr && !one.address) {
                refuse(one.at,
                       fmt::format("host {} has no address, here or in its section", one.name));
            }
        }
        if (!hosts.contains(nullptr) && (hosts.size() != 2 || !seen.insert(hosts).second)) {
            refuse(each.at, "a connection needs two different hosts, and only one connection "
                            "between them is allowed");
        }
        for (std::size_t at = 0; each.ends.size() > 2 && at + 1 < each.ends.size(); at += 2) {
            if (each.ends[at].host == each.ends[at + 1].host) {
                refuse(each.ends[at].at, "a path needs two different hosts");
            }
        }
        for (const connection::volume_options& one : each.volumes) {
            if (!owner.hosts.empty() && owner.hosts.front()->find_volume(one.volume) == nullptr) {
                refuse(one.at,
                       fmt::format("the connection has options for volume {}, which does not exist",
                                   one.volume));
            }
        }
    }
}

// Whether they mean something is known only when the resource has been read.
void parser::judge_quorum_options(const resource& owner) {
    std::vector<const option_list*> lists{&owner.resource_options, &owner.net_options};
    for (const connection& each : owner.connections) {
        lists.push_back(&each.net_options);
    }
    if (const resource* common =
            owner.template_common ? owner.template_common.get() : state_.doc.common.get()) {
        lists.push_back(&common->resource_options);
        lists.push_back(&common->net_options);
    }
    for (const auto& host : owner.hosts) {
        lists.push_back(&host->resource_options);
    }
    for (const option_list* list : lists) {
        for (const option& row : *list) {
            const word_of_9* const of_net = find_word_of_9(section_9::net, row.name);
            const word_of_9* const known =
                of_net != nullptr ? of_net : find_word_of_9(section_9::resource_options, row.name);
            if (known == nullptr || !known->acts_in_mesh) {
                continue;
            }
            const auto normal =
                options::normalise(*options::find(of_net != nullptr ? options::object::connection
                                                                    : options::object::resource,
                                                  row.name),
                                   *row.value);
            if (owner.is_mesh() && !normal) {
                state_.diag.error(row.at, normal.error().text());
            } else if (!owner.is_mesh() && *row.value != known->what_happens) {
                statement_ = row.at;
                tell_no_effect(row.name, known->reason);
            }
        }
    }
}

void parser::judge_discard_granularity(const resource& owner) {
    std::vector<const option_list*> lists{&owner.disk_options};
    if (const resource* common =
            owner.template_common ? owner.template_common.get() : state_.doc.common.get()) {
        lists.push_back(&common->disk_options);
    }
    for (const volume& each : owner.volumes) {
        lists.push_back(&each.disk_options);
    }
    for (const auto& host : owner.hosts) {
        for (const volume& each : host->volumes) {
            lists.push_back(&each.disk_options);
        }
    }
    for (const option_list* list : lists) {
        const option* const row = find_last_option(*list, "discard-granularity");
        if (row != nullptr && !owner.is_mesh()) {
            statement_ = row->at;
            tell_no_effect(row->name, find_word_of_9(section_9::disk, row->name)->reason);
        } else if (row != nullptr) {
            if (const auto bytes = options::parse_discard_granularity(*row->value); !bytes) {
                state_.diag.error(row->at, bytes.error().text());
            }
        }
    }
}

void parser::judge_retry_connect(resource& owner) {
    const resource* const common =
        owner.template_common ? owner.template_common.get() : state_.doc.common.get();
    const option* given = find_last_option(owner.net_options, "rr-conflict");
    if (given == nullptr && common != nullptr) {
        given = find_last_option(common->net_options, "rr-conflict");
    }
    if (!owner.is_mesh() && given != nullptr && given->value == "retry-connect") {
        state_.diag.warn(given->at, "rr-conflict retry-connect is for DRBD 9 mode or a mesh: a "
                                    "pair reads it as disconnect");
        replace(owner.net_options, {{"rr-conflict", "disconnect", given->at}});
    }
}

// volume N { disk { … } }: options of the peer device, those of the volume in 8.4.
void parser::parse_connection_volume() {
    connection::volume_options found{parse_volume_number(), {}, statement_};
    expect('{');
    while (!state_.stopped && !next().is('}')) {
        if (word() != key::disk) {
            return expected("disk | }");
        }
        expect('{');
        merge(found.list, parse_option_block(disk_section, connection_));
    }
    connections_.back().volumes.push_back(std::move(found));
}

void parser::apply_peer_options(resource& owner) {
    if (connections_.empty()) {
        return;
    }
    for (const connection::volume_options& one : connections_.front().volumes) {
        bool known = false;
        for (const auto& host : owner.hosts) {
            for (volume& row : host->volumes) {
                if (row.number == one.volume) {
                    replace(row.disk_options, one.list);
                    known = true;
                }
            }
        }
        if (!known && !state_.stopped) {
            state_.diag.error(one.at, fmt::format("in resource {}: the connection has options for "
                                                  "volume {}, which does not exist",
                                                  owner.name, one.volume));
        }
    }
    connections_.clear();
}

// require-drbd-module-version-{eq,ne,gt,ge,lt,le} X.Y.Z; compared with the version of the engine's
// control interface. False if the current word is another one.
bool parser::parse_required_version() {
    constexpr std::string_view prefix = "require-drbd-module-version-";
    const version_numbers& ours = state_.doc.driver_version;
    if (token_.kind != token_kind::word || token_.text.substr(0, prefix.size()) != prefix) {
        return false;
    }
    const std::string relation = token_.text.substr(prefix.size());
    const std::string version = next().text;
    const auto given = version_of(version);
    const version_numbers wanted = given.value_or(version_numbers{});
    const bool known = relation == "eq"   ? ours == wanted
                       : relation == "ne" ? ours != wanted
                       : relation == "gt" ? ours > wanted
                       : relation == "ge" ? ours >= wanted
                       : relation == "lt" ? ours < wanted
                                          : relation == "le" && ours <= wanted;
    if (!given) {
        expected("a version like 8.4.0");
    } else if (!known) {
        stop(statement_, fmt::format("this configuration requires a driver version {} {}, and this "
                                     "one is {}",
                                     relation, version, fmt::join(ours, ".")));
    }
    expect(';');
    return true;
}

// connection-mesh { hosts A B; net { … } }
void parser::parse_mesh(resource& owner) {
    const position start = statement_;
    connections_.emplace_back().at = start;
    expect('{');
    std::vector<std::string> names;
    while (!state_.stopped && !next().is('}')) {
        statement_ = here();
        if (token_.kind == token_kind::word && token_.text == "hosts") {
            names = host_names(';');
        } else if (word() == key::net) {
            parse_connection_options(net_section);
        } else {
            return expected("hosts | net");
        }
    }
    end_connection();
    const connection shared = std::move(connections_.back());
    connections_.pop_back();
    if (!state_.stopped && (names.empty() || names.size() > hosts_max)) {
        state_.diag.error(
            start,
            fmt::format("in resource {}: a connection-mesh of {} hosts; 1 to {} are possible",
                        owner.name, names.size(), hosts_max));
        return;
    }
    owner.has_drbd_9_form |= names.size() == 1;
    for (std::size_t one = 0; one < names.size() && names.size() <= hosts_max &&
                              connections_.size() < hosts_max * hosts_max;
         ++one) {
        for (std::size_t other = one + 1; other < names.size(); ++other) {
            connections_.push_back(shared);
            connections_.back().only_names_hosts = true;
            connections_.back().ends = {{names[one], {}, {}, start}, {names[other], {}, {}, start}};
        }
    }
}

host_section& parser::shown_host(resource& owner, bool remote) {
    for (const auto& host : owner.hosts) {
        if (host->remote_host == remote) {
            return *host;
        }
    }
    host_section& host = add_host(owner, {remote ? "_remote_host" : "_this_host"});
    host.this_host = !remote;
    host.remote_host = remote;
    return host;
}

bool parser::parse_shown_resource() {
    next();
    statement_ = here();
    if (token_.kind == token_kind::end) {
        return false;
    }
    if (word() != key::resource) {
        expected("resource");
        return false;
    }
    // Printed without quotes, even if there are blanks in it.
    std::string name;
    for (next(); !token_.is('{') && token_.kind != token_kind::end; next()) {
        name += name.empty() ? "" : " ";
        name += token_.text;
    }
    if (state_.stopped || !token_.is('{')) {
        expected("{");
        return false;
    }
    state_.doc.add(parse_resource(std::move(name), false));
    return !state_.stopped;
}

} // namespace lockstep::config
