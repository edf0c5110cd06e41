#include "daemon/cli/versions/version_store.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <set>

#include <fmt/format.h>

#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::apply {

std::string version_store::path_of(std::uint64_t id) const {
    return fmt::format("{}/versions/{:016x}", root_, id);
}

std::string version_store::copies_directory(std::uint64_t number) const {
    return fmt::format("{}/replaced/{}", root_, number);
}

result<version> version_store::load(std::uint64_t id) const {
    return read_file_unchanged(path_of(id)).and_then([&](const std::string& bytes) {
        return decode_version(bytes).map_error([&](const error& why) {
            return error{why.what, path_of(id), "remove the file; another node has a copy"};
        });
    });
}

result<> version_store::save(const version& what) const {
    if (::mkdir((root_ + "/versions").c_str(), 0700) == 0) {
        ::fsync(owned_fd(::open(root_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)).get());
    }
    return replace_file(path_of(what.id), encode(what));
}

std::vector<version> version_store::history(std::uint64_t id) const {
    std::vector<version> all;
    while (id != 0 && all.size() < versions_kept) {
        auto found = load(id);
        if (!found) {
            break;
        }
        id = all.emplace_back(*std::move(found)).parent;
    }
    return all;
}

void version_store::prune(const version& chosen) const {
    const progress installed = load_progress();
    std::set<std::uint64_t> kept = {installed.id, installed.previous};
    const std::vector<version> known = history(chosen.id);
    for (const version& each : known) {
        kept.insert(each.id);
    }
    // Below a gap in the history, a chosen version cannot be told from a refused one.
    const std::uint64_t certain_from =
        known.size() == versions_kept || known.empty() ? 0 : known.back().number;
    std::error_code ignored; // what stays is removed next time
    for (const auto& entry : std::filesystem::directory_iterator(root_ + "/versions", ignored)) {
        const auto found = read_file_unchanged(entry.path()).and_then(decode_version);
        if (found && !kept.contains(found->id) && found->number <= chosen.number &&
            (found->number >= certain_from || found->number + versions_kept <= chosen.number)) {
            std::filesystem::remove(entry.path(), ignored);
        }
    }
}

progress version_store::load_progress() const {
    std::ifstream file(root_ + "/versions/progress");
    progress read;
    unsigned phase = 0;
    if (!(file >> std::hex >> read.id >> read.previous >> phase) ||
        phase > static_cast<unsigned>(progress::phase::adjusted)) {
        return {};
    }
    read.reached = static_cast<progress::phase>(phase);
    return read;
}

// The boot of a node and its daemon may both finish an installation.
result<> version_store::save_progress(const progress& what) const {
    return replace_file(root_ + "/versions/progress",
                        fmt::format("{:016x} {:016x} {}\n", what.id, what.previous,
                                    static_cast<unsigned>(what.reached)),
                        {.has_several_writers = true});
}

} // namespace lockstep::apply
