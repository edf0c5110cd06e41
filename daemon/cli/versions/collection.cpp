#include "daemon/cli/versions/collection.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <set>

#include "agent/config/reader.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::apply {

static std::string normal(const std::string& path) {
    std::error_code ignored; // the path is then used as it is
    return std::filesystem::absolute(path, ignored).lexically_normal();
}

std::string resolved(const std::string& path) {
    std::error_code code;
    const std::filesystem::path real = std::filesystem::weakly_canonical(path, code);
    return code ? path : real.native();
}

result<std::optional<stored_file>> read_stored_file(const std::string& path) {
    struct stat status = {};
    if (::stat(path.c_str(), &status) != 0) {
        if (errno == ENOENT) {
            return std::nullopt;
        }
        return fail_errno(errno, "cannot be read", path);
    }
    if (!S_ISREG(status.st_mode)) {
        return fail("this is not a regular file", path, "move it away");
    }
    return read_file_unchanged(path).map([&status](std::string content) {
        return std::optional(stored_file{status.st_mode & 0777U, std::move(content)});
    });
}

static std::vector<std::string> links_files_in(const result<daemon::policies>& all) {
    std::set<std::string> files;
    std::vector<std::string> mounted;
    if (!all) {
        return {};
    }
    for (const auto& [name, policy] : all->named()) {
        for (const services::service_step& step : policy.services) {
            if (const auto* const links = std::get_if<services::links_step>(&step.what)) {
                files.insert(normal(links->file));
            } else if (const auto* const mount = std::get_if<services::mount_step>(&step.what)) {
                mounted.push_back(resolved(mount->directory) + "/");
            }
        }
    }
    std::erase_if(files, [&mounted](const std::string& file) {
        return std::ranges::any_of(mounted, [real = resolved(file)](const std::string& directory) {
            return real.starts_with(directory);
        });
    });
    return {files.begin(), files.end()};
}

std::vector<std::string> links_files(const std::string& settings_file) {
    return links_files_in(settings::read_document(settings_file).and_then(daemon::policies::read));
}

static result<file_set> collect_with_links(const root_files& roots,
                                           std::vector<std::string> paths) {
    config::document read;
    config::diagnostics ignored;
    (void)config::reader(read, ignored)
        .read_file(roots.drbd); // an unreadable one is reported below
    paths.insert(paths.end(), {normal(roots.drbd), normal(roots.settings)});
    for (std::size_t at = 1; at < read.files.size(); ++at) {
        paths.push_back(normal(read.files[at]->path));
    }
    file_set all;
    for (const std::string& path : paths) {
        auto file = read_stored_file(path);
        if (!file) {
            return tl::unexpected(file.error());
        }
        if (*file) {
            all[path] = **std::move(file);
        }
    }
    return all;
}

result<file_set> collect(const root_files& roots) {
    return collect_with_links(roots, links_files(roots.settings));
}

result<file_set> collect_with_settings(const root_files& roots, const std::string& text) {
    const auto wanted =
        settings::parse_document(text, roots.settings).and_then(daemon::policies::read);
    return collect_with_links(roots, links_files_in(wanted)).map([&](file_set all) {
        if (!text.empty() || all.contains(normal(roots.settings))) {
            all[normal(roots.settings)].content = text;
        }
        return all;
    });
}

std::vector<std::string> differing_paths(const file_set& one, const file_set& other) {
    std::set<std::string> paths;
    for (const auto& [from, to] : {std::pair{&one, &other}, {&other, &one}}) {
        for (const auto& [path, file] : *from) {
            if (const auto found = to->find(path);
                found == to->end() || found->second.content != file.content) {
                paths.insert(path);
            }
        }
    }
    return {paths.begin(), paths.end()};
}

} // namespace lockstep::apply
