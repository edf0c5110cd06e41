#include "daemon/cli/versions/installation.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>

#include "daemon/config/secrets.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::apply {

namespace {

void flush_directory(const std::filesystem::path& path) {
    ::fsync(owned_fd(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get());
}

// A failure shows when the file is created.
void make_directory(const std::filesystem::path& path, mode_t mode) {
    if (std::error_code code; !std::filesystem::exists(path, code) && path.has_relative_path()) {
        make_directory(path.parent_path(), mode);
        ::mkdir(path.c_str(), mode);
        flush_directory(path.parent_path());
    }
}

result<> write_file(const std::string& path, const stored_file& file, mode_t of_directories) {
    make_directory(std::filesystem::path(path).parent_path(), of_directories);
    const mode_t mask = ::umask(0);
    auto written = replace_file(path, file.content, {.mode = file.mode});
    ::umask(mask);
    return written;
}

bool has_content(const file_set& files, const std::string& path, const std::string& content) {
    const auto found = files.find(path);
    return found != files.end() && found->second.content == content;
}

result<> save_edits(const version_store& store, const file_set& previous, const version& wanted) {
    const auto edited = local_edits(previous, wanted.files);
    if (!edited) {
        return tl::unexpected(edited.error());
    }
    for (const std::string& path : *edited) {
        auto saved = read_stored_file(path).and_then([&](const std::optional<stored_file>& file) {
            return write_file(store.copies_directory(wanted.number) + path,
                              {0600, file.value_or(stored_file{}).content}, 0700);
        });
        if (!saved) {
            return saved;
        }
    }
    return {};
}

file_set files_of(const version_store& store, std::uint64_t id) {
    return id != 0 ? store.load(id).value_or(version{}).files : file_set{};
}

} // namespace

std::uint32_t safe_mode(const stored_file& file) {
    return file.mode & (settings::has_secret(file.content) ? 0700U : 0777U);
}

file_set installed_files(const version_store& store) {
    return files_of(store, store.load_progress().id);
}

result<std::vector<std::string>> local_edits(const file_set& previous, const file_set& wanted) {
    file_set touched = wanted;
    touched.insert(previous.begin(), previous.end());
    std::vector<std::string> paths;
    for (const auto& [path, ignored] : touched) {
        const auto present = read_stored_file(path);
        if (!present) {
            return tl::unexpected(present.error());
        }
        if (*present && !has_content(previous, path, (*present)->content) &&
            !has_content(wanted, path, (*present)->content)) {
            paths.push_back(path);
        }
    }
    return paths;
}

result<> write_files(const file_set& previous, const file_set& wanted, const root_files& roots) {
    for (const auto& [path, file] : wanted) {
        const auto present = read_stored_file(path).value_or(std::nullopt);
        const stored_file next{safe_mode(file) & (present ? present->mode : 0777U), file.content};
        if (present == next) {
            continue;
        }
        if (auto written = write_file(resolved(path), next, 0755); !written) {
            return written;
        }
    }
    return collect(roots).and_then([&](const file_set& present) -> result<> {
        for (const auto& [path, file] : present) {
            if (!previous.contains(path) || wanted.contains(path)) {
                continue;
            }
            if (::unlink(path.c_str()) != 0) {
                return fail_errno(errno, "cannot be removed", path);
            }
            flush_directory(std::filesystem::path(path).parent_path());
        }
        return {};
    });
}

result<> install(const version_store& store, std::uint64_t id, const root_files& roots) {
    progress state = store.load_progress();
    if (state.id == id && state.reached != progress::phase::writing) {
        return {};
    }
    if (state.id != id) {
        // The copies below keep what an interrupted installation has written.
        const bool was_interrupted = state.reached == progress::phase::writing;
        state = {id, was_interrupted ? state.previous : state.id, progress::phase::writing};
    }
    const file_set previous = files_of(store, state.previous);
    return store.load(id).and_then([&](const version& wanted) {
        return save_edits(store, previous, wanted)
            .and_then([&] { return store.save_progress(state); })
            .and_then([&] { return write_files(previous, wanted.files, roots); })
            .and_then([&] {
                return store.save_progress({id, state.previous, progress::phase::written});
            });
    });
}

result<> finish_installation(const version_store& store, const root_files& roots) {
    const progress state = store.load_progress();
    return state.reached == progress::phase::writing ? install(store, state.id, roots) : result<>{};
}

std::vector<std::string> saved_edits(const version_store& store, std::uint64_t number) {
    const std::string directory = store.copies_directory(number);
    std::vector<std::string> paths;
    std::error_code ignored; // most versions replace no edit
    for (const auto& each : std::filesystem::recursive_directory_iterator(directory, ignored)) {
        if (each.is_regular_file(ignored)) {
            paths.push_back(each.path().native().substr(directory.size()));
        }
    }
    std::ranges::sort(paths);
    return paths;
}

} // namespace lockstep::apply
