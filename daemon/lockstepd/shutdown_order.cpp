#include "daemon/lockstepd/shutdown_order.hpp"

#include <filesystem>

#include "daemon/base/log/log.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

void shutdown_order::follow(const policies& settings) {
    const std::string directory = "/run/systemd/system/lockstep-leave.service.d";
    const std::string path = directory + "/services.conf";
    std::string text;
    for (const auto& [name, policy] : settings.named()) {
        for (const std::string& unit : services::units_of(policy.services)) {
            if (unit.find_first_of(" \t\r\n%") == std::string::npos) {
                text += (text.empty() ? "[Unit]\nAfter=" : "After=") + unit + "\n";
            }
        }
    }
    std::error_code ignored; // without the directory the write fails, and names the path
    if (read_file_unchanged(path).value_or("") == text ||
        !std::filesystem::exists("/run/systemd/system", ignored)) {
        return;
    }
    std::filesystem::create_directory(directory, ignored);
    const auto complain = [](const std::string& why) {
        log_error("a shutdown may stop the services out of order: " + why);
    };
    const auto ended = [complain](const child_end& end) {
        if (end.exit_code != 0) {
            complain("systemctl daemon-reload: " + end.text());
        }
    };
    if (const auto written = replace_file(path, text, {.mode = 0644, .is_durable = false});
        !written) {
        complain(written.error().text());
        return;
    }
    reload_ = std::make_unique<child_process>(
        loop_, program{{"systemctl", "daemon-reload"}, {}, {}}, child_process::hooks{{}, ended});
}

} // namespace lockstep::daemon
