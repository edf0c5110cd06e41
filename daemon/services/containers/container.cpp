#include "daemon/services/containers/container.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <sstream>

#include <nlohmann/json.hpp>

namespace lockstep::containers {

namespace {

using nlohmann::json;

constexpr std::size_t anonymous_name_length = 64;

// The engines write null for an empty list or object, and omit what does not apply.
const json& member(const json& of, std::initializer_list<const char*> path) {
    static const json missing;
    const json* found = &of;
    for (const char* const each : path) {
        found = found->contains(each) ? &found->at(each) : &missing;
    }
    return *found;
}

template <class Value = std::string>
Value value_of(const json& of, std::initializer_list<const char*> path) {
    const json& found = member(of, path);
    return found.is_null() ? Value{} : found.get<Value>();
}

std::vector<std::string> list_in(const std::string& text) {
    std::vector<std::string> all;
    std::istringstream parts(text);
    for (std::string each; std::getline(parts, each, ',');) {
        all.push_back(each);
    }
    return all;
}

// "2027-01-10T09:55:49.123456789+01:00"; 0 if it is none.
std::time_t time_in(const std::string& text) {
    std::tm parts{};
    const char* const rest = ::strptime(text.c_str(), "%FT%T", &parts);
    if (rest == nullptr ||
        ::strptime(rest + std::strspn(rest, ".0123456789"), "%z", &parts) == nullptr) {
        return 0;
    }
    const long offset = parts.tm_gmtoff;
    return ::timegm(&parts) - offset;
}

std::uint16_t port_in(const std::string& text) {
    std::uint16_t port = 0;
    std::from_chars(text.data(), text.data() + text.size(), port);
    return port;
}

void read_labels(const json& labels, container& into) {
    into.project = value_of(labels, {"com.docker.compose.project"});
    into.service = value_of(labels, {"com.docker.compose.service"});
    into.number = value_of(labels, {"com.docker.compose.container-number"});
    into.directory = value_of(labels, {"com.docker.compose.project.working_dir"});
    into.files = list_in(value_of(labels, {"com.docker.compose.project.config_files"}));
    into.environment_files =
        list_in(value_of(labels, {"com.docker.compose.project.environment_file"}));
    into.is_one_off = value_of(labels, {"com.docker.compose.oneoff"}) == "True";
}

// Docker lists the ports in effect only while the container runs.
void read_ports(const json& from, container& into) {
    const json& in_effect = member(from, {"NetworkSettings", "Ports"});
    const json& all = in_effect.empty() ? member(from, {"HostConfig", "PortBindings"}) : in_effect;
    for (const auto& [inside, bindings] : all.items()) {
        for (const json& each : bindings) {
            const std::string address = value_of(each, {"HostIp"});
            into.ports.push_back({address == "0.0.0.0" || address == "::" ? "" : address,
                                  port_in(value_of(each, {"HostPort"})), port_in(inside),
                                  inside.ends_with("/tcp")});
        }
    }
}

// podman lists a device by the first file that has its number, so its command line is read.
void read_node_files(const json& from, container& into) {
    const auto words = value_of<std::vector<std::string>>(from, {"Config", "CreateCommand"});
    for (std::size_t at = 1; at < words.size(); ++at) {
        if ((words[at - 1] == "--device" || words[at - 1] == "--env-file") &&
            words[at].starts_with('/')) {
            into.node_files.push_back(words[at].substr(0, words[at].find(':')));
        }
    }
    for (const json& each : member(from, {"HostConfig", "Devices"})) {
        if (const std::string path = each.at("PathOnHost");
            words.empty() && path.starts_with('/')) {
            into.node_files.push_back(path);
        }
    }
    for (const json& each : member(from, {"Config", "Secrets"})) {
        into.secrets.push_back(each.at("Name"));
    }
}

container container_in(const json& from) {
    container made{from.at("Id"), from.at("Name"), value_of(from, {"Config", "Image"}),
                   from.at("Image")};
    made.name.erase(0, made.name.find_first_not_of('/'));
    read_labels(member(from, {"Config", "Labels"}), made);
    const json& state = from.at("State");
    made.status = state.at("Status");
    made.exit_code = value_of<int>(state, {"ExitCode"});
    made.is_unhealthy = value_of(state, {"Health", "Status"}) == "unhealthy";
    made.pid = made.runs() ? value_of<pid_t>(state, {"Pid"}) : 0;
    made.created = time_in(from.at("Created"));
    made.started = time_in(value_of(state, {"StartedAt"}));
    const std::string policy = value_of(from, {"HostConfig", "RestartPolicy", "Name"});
    made.restart_policy = policy == "no" ? "" : policy;
    for (const json& each : member(from, {"Mounts"})) {
        const std::string type = each.at("Type");
        made.mounts.push_back({type == "bind"     ? mount::kind::bind
                               : type == "volume" ? mount::kind::volume
                                                  : mount::kind::nothing,
                               value_of(each, {"Source"}), each.at("Destination"),
                               value_of(each, {"Name"}), each.at("RW")});
    }
    read_ports(from, made);
    made.uses_host_network = value_of(from, {"HostConfig", "NetworkMode"}) == "host";
    for (const auto& [name, settings] : member(from, {"NetworkSettings", "Networks"}).items()) {
        if (name != "host" && name != "none") {
            made.networks.insert(name);
        }
    }
    read_node_files(from, made);
    made.layer_directory = value_of(from, {"GraphDriver", "Data", "UpperDir"});
    return made;
}

void apply_volume(const json& volume, mount& to) {
    const std::string device = value_of(volume, {"Options", "device"});
    const std::string type = value_of(volume, {"Options", "type"});
    to.is_unused = value_of<bool>(volume, {"NeedsChown"});
    if (value_of(volume, {"Driver"}) != "local") {
        to.is = mount::kind::plugin;
    } else if (type == "tmpfs") {
        to.is = mount::kind::nothing;
    } else if (device.starts_with('/') && !device.starts_with("//") && !type.starts_with("nfs")) {
        to.is = mount::kind::bind;
        to.source = device;
    } else if (!device.empty()) {
        to.is = mount::kind::remote;
    }
}

template <class Use>
result<> for_each_in(std::string_view inspected, const Use& use) {
    constexpr int depth_max = 32;
    if (inspected.size() > inspection_bytes_max) {
        return fail("the engine's report has more than 64 MiB");
    }
    try {
        const json all = json::parse(
            inspected, [](int depth, json::parse_event_t, json&) { return depth < depth_max; });
        std::ranges::for_each(all.get_ref<const json::array_t&>(), use);
    } catch (const json::exception& wrong) { // its text may quote a secret
        return fail("the engine's report cannot be read; JSON error " + std::to_string(wrong.id));
    }
    return {};
}

} // namespace

result<std::vector<container>> parse_containers(std::string_view inspected) {
    std::vector<container> all;
    return for_each_in(inspected, [&all](const json& each) { all.push_back(container_in(each)); })
        .map([&all] {
            std::ranges::reverse(
                all); // `ps` lists the newest first, and the times are whole seconds
            std::ranges::stable_sort(all, {}, &container::created);
            return all;
        });
}

result<> apply_volumes(std::string_view inspected, std::vector<container>& all) {
    return for_each_in(inspected, [&all](const json& volume) {
        const std::string name = volume.at("Name");
        for (container& user : all) {
            for (mount& each : user.mounts) {
                if (each.volume == name) {
                    apply_volume(volume, each);
                }
            }
        }
    });
}

bool is_anonymous(const mount& volume) {
    return volume.volume.size() == anonymous_name_length &&
           volume.volume.find_first_not_of("0123456789abcdef") == std::string::npos;
}

// No name of a volume or a service has a plus sign, so the three kinds of key differ.
std::string key_of(const container& user, const mount& volume) {
    std::string key;
    const std::string prefix = user.project + "_";
    if (!is_anonymous(volume)) {
        key = volume.volume.starts_with(prefix) ? volume.volume.substr(prefix.size())
                                                : std::string(external_prefix) + volume.volume;
    } else {
        key = user.role();
        for (const char each : volume.destination) {
            key += each == '+' ? "%2B" : each == '%' ? "%25" : std::string(1, each);
        }
    }
    std::ranges::replace(key, '/', '+');
    return key.empty() || key.starts_with('.') ? "%" + key : key;
}

} // namespace lockstep::containers
