#include "daemon/cli/lockstep_setup/version_text.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/versions/collection.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

static std::string difference_of_file(const std::string& path, const apply::file_set& before,
                                      const apply::file_set& after) {
    const auto masked_in = [&path](const apply::file_set& files) {
        const std::string bytes = files.contains(path) ? files.at(path).content : "";
        // A value of corosync.conf ends with its line.
        return (path.ends_with("/corosync.conf") ? settings::mask_command : settings::mask_secrets)(
            plain_text(bytes, path).value_or("[UTF-16]\n"));
    };
    const settings::masked_text old_text = masked_in(before);
    const settings::masked_text new_text = masked_in(after);
    const owned_fd old_file(::memfd_create("before", MFD_CLOEXEC));
    if (const auto written = write_whole(old_file.get(), path, old_text.text); !written) {
        return fmt::format("{} differs; {}\n", path, written.error().text());
    }
    const finished_program compared =
        run_to_end({{"diff", "--unified", "--text", "--strip-trailing-cr", "--label",
                     before.contains(path) ? path : "/dev/null", "--label",
                     after.contains(path) ? path : "/dev/null",
                     fmt::format("/proc/{}/fd/{}", ::getpid(), old_file.get()), "-"},
                    new_text.text,
                    {},
                    std::chrono::seconds(30)});
    std::string text = compared.end.exit_code.value_or(2) <= 1
                           ? compared.output
                           : fmt::format("{} differs; diff: {}\n", path, compared.end.text());
    if (before.contains(path) && after.contains(path) &&
        (old_text.secrets != new_text.secrets || old_text.remarks != new_text.remarks)) {
        text += fmt::format("{}: a secret changes, and is not shown\n", path);
    }
    if (text.empty()) {
        return fmt::format("{}: {}\n", path,
                           before.contains(path) && after.contains(path)
                               ? "only the line ends or the encoding change"
                               : "an empty file is added or removed");
    }
    return text;
}

std::string difference_text(const apply::file_set& before, const apply::file_set& after) {
    std::string text;
    for (const std::string& path : apply::differing_paths(before, after)) {
        text += difference_of_file(path, before, after);
    }
    return printable(text);
}

std::string without_secrets(const std::string& message, const apply::file_set& files) {
    std::vector<std::string> secrets;
    for (const auto& [path, file] : files) {
        const std::vector<std::string> its = settings::mask_secrets(file.content).secrets;
        secrets.insert(secrets.end(), its.begin(), its.end());
    }
    return printable(settings::hide_secrets(message, secrets));
}

} // namespace lockstep::daemon
