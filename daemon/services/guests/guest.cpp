#include "daemon/services/guests/guest.hpp"

#include <filesystem>
#include <fstream>
#include <map>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "daemon/base/process/run_to_end.hpp"
#include "daemon/services/facts/assignments.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::guests {

namespace {

result<std::string> output_of(const daemon::program& what, const std::string& command) {
    daemon::finished_program done = daemon::run_to_end(what, domain_bytes_max);
    return done.good() ? result<std::string>(std::move(done.output))
                       : fail(fmt::format("{} has failed: {}", command, done.end.text()));
}

// The format is given, because the guest could write the header of another one into a raw image.
result<std::vector<image>> backing_files_of(const image& top) {
    return output_of({{"qemu-img", "info", "--backing-chain", "--force-share", "--output=json",
                       "-f", top.format, "--", top.path},
                      {},
                      {}},
                     "qemu-img info")
        .and_then([&top](const std::string& text) -> result<std::vector<image>> {
            std::vector<image> all;
            try {
                for (const nlohmann::json& each : nlohmann::json::parse(text)) {
                    if (const std::string path = each.at("filename"); path != top.path) {
                        all.push_back(
                            {std::filesystem::path(path).lexically_normal(), each.at("format")});
                    }
                }
            } catch (const nlohmann::json::exception& wrong) {
                return fail(wrong.what(), "qemu-img info");
            }
            return all;
        });
}

} // namespace

result<guest_settings> settings_of(const std::string& resource) {
    const std::string file = "/etc/lockstep/libvirt/" + resource;
    return read_file_unchanged(file).and_then(
        [&file](const std::string& text) -> result<guest_settings> {
            std::map<std::string, std::string> values = facts::assignments_in(text);
            if (values["GUEST"].empty() || values["DIRECTORY"].empty()) {
                return fail("this file lacks GUEST or DIRECTORY", file,
                            "copy it from another node");
            }
            return guest_settings{values["GUEST"], values["DIRECTORY"]};
        });
}

result<std::string> virsh(std::vector<std::string> arguments, const std::string& input) {
    const std::string command = "virsh " + arguments.at(0);
    arguments.insert(arguments.begin(), {"virsh", "--quiet", "--connect=qemu:///system"});
    return output_of({std::move(arguments), input, {"LC_ALL=C"}}, command);
}

pid_t process_of(const std::string& guest) {
    pid_t pid = 0;
    std::ifstream(fmt::format("{}/{}.pid", status_directory, guest)) >> pid;
    const auto words = read_file_unchanged(fmt::format("/proc/{}/cmdline", pid));
    return words && words->find(fmt::format("guest={},", guest)) != std::string::npos ? pid : 0;
}

result<std::string> running_definition(const std::string& guest) {
    return virsh({"dumpxml", "--security-info", guest});
}

result<std::vector<image>> whole_chain(const disk& of) {
    std::vector<image> chain = of.chain;
    if (!chain.empty() && !of.pool.empty()) {
        const auto path = virsh({"vol-path", "--pool", of.pool, of.volume});
        if (!path) {
            return tl::unexpected(path.error());
        }
        chain.front().path = path->substr(0, path->find('\n'));
    }
    if (chain.empty() || of.is_chain_complete || !chain.back().path.starts_with('/') ||
        chain.back().format.empty() || chain.back().format == "raw") {
        return chain;
    }
    return backing_files_of(chain.back()).map([&chain](const std::vector<image>& more) {
        chain.insert(chain.end(), more.begin(), more.end());
        return chain;
    });
}

} // namespace lockstep::guests
