#include "agent/drbdadm/last_valid.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <sstream>

#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/drbdadm/registry.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/owned_fd.hpp"
#include "kernel/control/protocol/runtime_directory.hpp"

namespace lockstep::drbdadm {

namespace {

constexpr std::string_view copy_suffix = ".saved";

std::string copies_directory() {
    return separate_runtime_directory().value_or("/var/lib/drbd") + "/last-valid";
}

std::string copy_path(const std::string& resource) {
    return fmt::format("{}/{}{}", copies_directory(), resource, copy_suffix);
}

std::string bytes_of_copy(const std::string& path) {
    std::ostringstream bytes;
    bytes << std::ifstream(path, std::ios::binary).rdbuf();
    return std::move(bytes).str();
}

std::optional<ino_t> inode_of(const std::string& path) {
    struct stat status = {};
    return ::stat(path.c_str(), &status) == 0 ? std::optional(status.st_ino) : std::nullopt;
}

void resolve_as_handler(node_configuration& read, const std::string& node) {
    if (!read.found.usable()) {
        return;
    }
    config::select_hosts(read.doc, {node, config::have_local_address}, read.found);
    config::expand_common(read.doc);
    for (const auto& owner : read.doc.resources) {
        const config::diagnostics::part own_errors(read.found, owner->unusable);
        config::validate(read.doc, *owner, true, read.found);
        if (!owner->unusable) {
            config::translate_names(read.doc, *owner, node, true, read.found);
        }
    }
    config::check_resync_cycles(read.doc, read.found);
    read.doc.set_aside();
}

// Copies need no fsync: after a reboot, the command that starts a resource saves it again.
result<> write_new_copy(const std::string& path, std::string_view bytes) {
    std::error_code ignored; // the open reports it
    std::filesystem::create_directories(std::filesystem::path(copies_directory()).parent_path(),
                                        ignored);
    ::mkdir(copies_directory().c_str(), S_IRWXU);
    ::unlink(path.c_str());
    const owned_fd file(::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    if (!file.valid()) {
        return fail_errno(errno, "cannot create a file");
    }
    return write_whole(file.get(), {}, bytes);
}

// A reader sees the whole old copy or the whole new one.
result<> replace_copies(const std::vector<std::string>& paths, std::string_view bytes) {
    const std::string fresh = fmt::format("{}/new.{}", copies_directory(), ::gettid());
    const std::string second_name = fresh + ".link";
    result<> done = write_new_copy(fresh, bytes);
    for (const std::string& path : paths) {
        ::unlink(second_name.c_str());
        if (done && (::link(fresh.c_str(), second_name.c_str()) != 0 ||
                     ::rename(second_name.c_str(), path.c_str()) != 0)) {
            done = fail_errno(errno, "cannot replace a file");
        }
    }
    ::unlink(second_name.c_str());
    ::unlink(fresh.c_str());
    if (!done) {
        done.error().what = "the last valid configuration was not saved: " + done.error().what;
        done.error().code = 0;
        done.error().where = copies_directory();
        done.error().remedy = "Make room there or mount it writable, then run drbdadm sh-nop.";
    }
    return done;
}

void remove_unused_copies(const config::document& doc) {
    for (const std::string& name : last_valid_copies::resources()) {
        if (doc.find_resource(name) == nullptr && doc.find_unusable(name) == nullptr &&
            !may_be_up(name)) {
            ::unlink(copy_path(name).c_str());
        }
    }
}

} // namespace

config::resource* node_configuration::find(const std::string& name) const {
    return found.usable() ? config::find_target(doc, name).owner : nullptr;
}

node_configuration read_as_handler(const std::string& file, const std::string& node) {
    node_configuration read;
    if (const auto opened = config::reader(read.doc, read.found).read_file(file); !opened) {
        read.found.error(opened.error().text());
    }
    resolve_as_handler(read, node);
    return read;
}

bool may_be_up(const std::string& resource) {
    return control::runtime_directory().is_started(resource) || ::access("/proc/drbd", F_OK) == 0;
}

result<> save_last_valid(const config::document& doc, bool is_default_file) {
    const std::string bytes = config::encode_snapshot(doc);
    std::map<ino_t, bool> is_current;
    std::vector<std::string> outdated;
    for (const auto& owner : doc.resources) {
        const auto started_from = registered_config(owner->name);
        if (owner->ignored || owner->unusable ||
            !(started_from ? *started_from == doc.files.front()->path : is_default_file)) {
            continue;
        }
        std::string path = copy_path(owner->name);
        const auto inode = inode_of(path);
        if (inode && !is_current.contains(*inode)) {
            is_current[*inode] = bytes_of_copy(path) == bytes;
        }
        if (!inode || !is_current[*inode]) {
            outdated.push_back(std::move(path));
        }
    }
    if (is_default_file) {
        remove_unused_copies(doc);
    }
    return outdated.empty() ? result<>{} : replace_copies(outdated, bytes);
}

std::vector<std::string> last_valid_copies::resources() {
    std::vector<std::string> names;
    std::error_code problem;
    for (std::filesystem::directory_iterator at(copies_directory(), problem), end;
         !problem && at != end; at.increment(problem)) {
        if (const std::string name = at->path().filename(); name.ends_with(copy_suffix)) {
            names.push_back(name.substr(0, name.size() - copy_suffix.size()));
        }
    }
    return names;
}

std::optional<config::file_snapshot> last_valid_copies::snapshot_of(const std::string& resource) {
    return config::decode_snapshot(bytes_of_copy(copy_path(resource)));
}

const node_configuration* last_valid_copies::load(const std::string& resource) {
    const auto inode = inode_of(copy_path(resource));
    if (!inode) {
        return nullptr;
    }
    if (!loaded_.contains(*inode)) {
        const auto saved = snapshot_of(resource);
        if (!saved) {
            return nullptr;
        }
        node_configuration& read = loaded_[*inode];
        config::reader(read.doc, read.found).read_snapshot(*saved);
        resolve_as_handler(read, node_);
    }
    return &loaded_[*inode];
}

config::resource* last_valid_copies::find(const std::string& resource, const std::string& file) {
    const node_configuration* const read = load(resource);
    return read != nullptr && read->doc.files.front()->path == config::absolute_path(file)
               ? read->find(resource)
               : nullptr;
}

std::optional<std::string> last_valid_copies::owner_of(const std::string& minor) {
    std::optional<std::string> found;
    for (const std::string& name : resources()) {
        const node_configuration* const read = load(name);
        const config::resource* const owner = read != nullptr ? read->find(name) : nullptr;
        if (owner != nullptr && config::find_minor(read->doc, minor).owner == owner &&
            (!found || may_be_up(name))) {
            found = name;
        }
    }
    return found;
}

} // namespace lockstep::drbdadm
