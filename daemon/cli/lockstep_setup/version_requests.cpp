#include "daemon/cli/lockstep_setup/version_requests.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <random>
#include <thread>

#include <fmt/format.h>

#include "agent/daemon_client/client.hpp"
#include "daemon/cli/lockstep_setup/transaction/json_fields.hpp"
#include "daemon/cli/versions/installation.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::daemon {

namespace {

// It exceeds the limit of the helper on each node, whose failure says more than a time-out.
constexpr std::chrono::seconds apply_limit{660};

result<nlohmann::json> ask_for_json(verb what, const std::string& argument = {}) {
    request made;
    made.what = what;
    made.argument = argument;
    return ask(made, what == verb::versions ? std::chrono::seconds(30) : apply_limit)
        .and_then([](const answer& said) -> result<nlohmann::json> {
            if (said.code != 0) {
                return fail(said.code == 2 ? "the lockstepd of this node is older than 0.3.0: "
                                             "restart or upgrade it"
                                           : said.text);
            }
            nlohmann::json parsed = json_in(said.text);
            return parsed.is_object()
                       ? result<nlohmann::json>(std::move(parsed))
                       : fail("it is not valid", "answer of lockstepd",
                              "check that lockstep and lockstepd have the same version");
        });
}

// The daemon reads the version from this process, so that no copy of the secrets is left behind.
result<nlohmann::json> ask_about(verb what, const apply::version& version) {
    const std::string bytes = apply::encode(version);
    const owned_fd file(::memfd_create("version", MFD_CLOEXEC));
    const std::string path = fmt::format("/proc/{}/fd/{}", ::getpid(), file.get());
    return apply::decode_version(bytes)
        .and_then([&](const auto&) { return write_whole(file.get(), path, bytes); })
        .and_then([&] { return ask_for_json(what, path); });
}

} // namespace

std::vector<apply::version> daemon_places::history() const {
    return apply::version_store(state_directory).history(id);
}

result<apply::file_set> daemon_places::files_of(std::uint64_t version_number) const {
    for (apply::version& each : history()) {
        if (each.number == version_number) {
            return std::move(each.files);
        }
    }
    return fail(fmt::format("this node has no version {}", version_number), {},
                "lockstep versions lists those that it has");
}

result<apply::file_set> daemon_places::local_files() const {
    return apply::collect({drbd_conf, settings});
}

apply::version daemon_places::next_version(apply::file_set files) const {
    for (auto& [path, file] : files) {
        file.mode = apply::safe_mode(file); // a node of 0.3.0 installs the mode as it is
    }
    std::random_device random;
    return {number + 1, (std::uint64_t{random()} << 32U | random()) | 1U,
            id,         static_cast<std::uint64_t>(std::time(nullptr)),
            node,       std::move(files)};
}

result<daemon_places> ask_for_places() {
    return ask_for_json(verb::versions).map([](const nlohmann::json& said) {
        return daemon_places{said.value("node", ""),
                             said.value("state-directory", ""),
                             said.value("drbd-conf", ""),
                             said.value("settings", ""),
                             said.value("number", std::uint64_t{0}),
                             said.value("id", std::uint64_t{0}),
                             said.value("refusal", ""),
                             said.value("loading", false)};
    });
}

result<daemon_places> ask_for_open_places() {
    return await_open_places(loading_limit);
}

result<daemon_places> await_open_places(std::chrono::seconds limit) {
    const auto deadline = std::chrono::steady_clock::now() + limit;
    auto places = ask_for_places();
    while (places && places->is_loading && std::chrono::steady_clock::now() < deadline) {
        std::this_thread::sleep_for(std::chrono::milliseconds(100));
        places = ask_for_places();
    }
    return places.and_then([](const daemon_places& it) {
        return it.refusal.empty() ? result<daemon_places>(it) : fail(it.refusal);
    });
}

result<nlohmann::json> check_version(const apply::version& what) {
    return ask_about(verb::check_version, what);
}

result<std::map<std::string, std::string>> submit_version(const apply::version& what) {
    return ask_about(verb::apply_version, what)
        .and_then(value_in<std::map<std::string, std::string>>);
}

} // namespace lockstep::daemon
