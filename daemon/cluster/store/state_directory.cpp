#include "daemon/cluster/store/state_directory.hpp"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include <cerrno>
#include <string_view>
#include <utility>

#include "daemon/arbiter/codec.hpp"

namespace lockstep::daemon {

namespace {

constexpr const char* state_name = "state";
constexpr const char* dropped_name = "dropped-links";
constexpr const char* standby_name = "standby";
constexpr const char* lock_name = "lock";
// A record of ten thousand resources takes a tenth of this.
constexpr std::size_t state_bytes_max = 64 << 20;
constexpr std::size_t dropped_bytes_max = 2 << 20;
constexpr const char* remedy_of_state =
    "move the file away: this node then gets its state back from the others, and votes when a "
    "majority of them has been seen";
constexpr std::size_t notes_bytes_max = 1 << 20;
constexpr std::size_t standby_bytes_max = 16;
constexpr const char* remedy_of_dropped = "remove the file";
constexpr const char* remedy_of_standby =
    "remove the file, and call lockstep standby again if this node is to run nothing";
constexpr std::string_view word_of_standby = "standby\n";
constexpr std::string_view word_of_online = "online\n";

kept_file state_in(int directory, const std::string& path) {
    return {directory, path, state_name, state_bytes_max, remedy_of_state};
}

result<std::optional<arbiter::ledger_state>> load_from(const kept_file& file,
                                                       const std::string& path) {
    auto content = file.load();
    if (!content) {
        return tl::unexpected(content.error());
    }
    if (!*content) {
        return std::nullopt;
    }
    auto state = arbiter::decode_state(**content);
    if (!state) {
        return fail(state.error().text(), path + "/" + state_name, remedy_of_state);
    }
    return *std::move(state);
}

constexpr const char* remedy_of_names =
    "check that corosync.conf still gives each node its previous id, and remove the file";

kept_file names_file_in(int directory, const std::string& path) {
    return {directory, path, "nodes", node_names_bytes_max, remedy_of_names};
}

} // namespace

state_directory::state_directory(std::string path, owned_fd directory, owned_fd lock)
    : path_(std::move(path)), directory_(std::move(directory)), lock_(std::move(lock)),
      state_(state_in(directory_.get(), path_)),
      dropped_(directory_.get(), path_, dropped_name, dropped_bytes_max, remedy_of_dropped),
      standby_(directory_.get(), path_, standby_name, standby_bytes_max, remedy_of_standby),
      notes_(directory_.get(), path_, "notes", notes_bytes_max, "remove the file"),
      names_file_(names_file_in(directory_.get(), path_)) {}

result<state_directory> state_directory::open(const std::string& path) {
    if (::mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
        return fail_errno(errno, "can't make the state directory", path,
                          "make the directory above it, or name another: --state-directory");
    }
    owned_fd directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory.valid()) {
        return fail_errno(errno, "can't open the state directory", path);
    }
    owned_fd lock{::openat(directory.get(), lock_name, O_RDWR | O_CREAT | O_CLOEXEC, 0600)};
    if (!lock.valid()) {
        return fail_errno(
            errno, "can't create", path + "/" + lock_name,
            "mount it writable: the daemon cannot vote unless it can store its votes");
    }
    if (::flock(lock.get(), LOCK_EX | LOCK_NB) != 0) {
        return fail_errno(errno, "another daemon uses this state directory", path,
                          "stop the other lockstepd, or use another state directory");
    }
    auto names = names_in(path);
    if (!names) {
        return tl::unexpected(names.error());
    }
    state_directory opened(path, std::move(directory), std::move(lock));
    opened.names_ = *std::move(names);
    return opened;
}

result<node_names> state_directory::names_in(const std::string& path) {
    const owned_fd directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory.valid()) {
        return fail_errno(errno, "can't open the state directory", path);
    }
    const auto content = names_file_in(directory.get(), path).load();
    if (!content) {
        return tl::unexpected(content.error());
    }
    if (!*content) {
        return node_names{};
    }
    auto names =
        parse_node_names({reinterpret_cast<const char*>((*content)->data()), (*content)->size()});
    if (!names) {
        return fail(names.error().what, path + "/nodes", remedy_of_names);
    }
    return names;
}

std::optional<error> state_directory::adopt_names(const node_names& current,
                                                  const arbiter::ledger_state& state) {
    if (auto conflict = find_id_conflict(names_, current, state, path_)) {
        return conflict;
    }
    node_names next = names_to_store(names_, current, state);
    are_names_saved_ &= next == names_;
    names_ = std::move(next);
    (void)save_names(); // save() repeats a failed attempt, and reports it
    return std::nullopt;
}

result<> state_directory::save_names() {
    if (are_names_saved_) {
        return {};
    }
    const std::string text = encode_node_names(names_);
    auto saved = names_file_.save(std::as_bytes(std::span(text)));
    are_names_saved_ = saved.has_value();
    return saved;
}

result<std::optional<arbiter::ledger_state>> state_directory::load() const {
    return load_from(state_, path_);
}

result<std::optional<arbiter::ledger_state>> state_directory::look_into(const std::string& path) {
    const owned_fd directory{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!directory.valid() && errno == ENOENT) {
        return std::nullopt;
    }
    if (!directory.valid()) {
        return fail_errno(errno, "can't open the state directory", path);
    }
    return load_from(state_in(directory.get(), path), path);
}

result<> state_directory::save(const arbiter::ledger_state& state, std::uint8_t format) {
    return save_names().and_then([&] { return state_.save(arbiter::encode(state, format)); });
}

// Names, each ended by a line feed, which no name holds.
result<std::set<std::string>> state_directory::dropped() const {
    const auto content = dropped_.load();
    if (!content) {
        return tl::unexpected(content.error());
    }
    std::set<std::string> names;
    if (!*content) {
        return names;
    }
    std::string_view rest(reinterpret_cast<const char*>((*content)->data()), (*content)->size());
    while (!rest.empty()) {
        const std::size_t end = rest.find('\n');
        if (end == std::string_view::npos || end == 0 || end > arbiter::name_bytes_max) {
            return fail("not a list of resources", path_ + "/" + dropped_name, remedy_of_dropped);
        }
        names.emplace(rest.substr(0, end));
        rest.remove_prefix(end + 1);
    }
    return names;
}

result<> state_directory::keep_dropped(const std::map<std::string, bool>& changes) {
    auto names = dropped();
    if (!names) {
        return tl::unexpected(names.error());
    }
    bool changed = false;
    for (const auto& [resource, is_dropped] : changes) {
        changed |= is_dropped ? names->insert(resource).second : names->erase(resource) != 0;
    }
    if (!changed) {
        return {};
    }
    std::string text;
    for (const std::string& each : *names) {
        text += each + "\n";
    }
    return dropped_.save(std::as_bytes(std::span(text.data(), text.size())));
}

result<bool> state_directory::standby() const {
    const auto content = standby_.load();
    if (!content) {
        return tl::unexpected(content.error());
    }
    if (!*content) {
        return false;
    }
    const std::string_view word(reinterpret_cast<const char*>((*content)->data()),
                                (*content)->size());
    if (word != word_of_standby && word != word_of_online) {
        return fail("the file has an unknown format", path_ + "/" + standby_name,
                    remedy_of_standby);
    }
    return word == word_of_standby;
}

result<> state_directory::keep_standby(bool standby) {
    const auto now = this->standby();
    if (now && *now == standby) {
        return {};
    }
    const std::string_view word = standby ? word_of_standby : word_of_online;
    return standby_.save(std::as_bytes(std::span(word.data(), word.size())));
}

result<std::string> state_directory::notes() const {
    return notes_.load().map([](const auto& content) {
        return content
                   ? std::string(reinterpret_cast<const char*>(content->data()), content->size())
                   : std::string();
    });
}

result<> state_directory::keep_notes(const std::string& text) {
    return notes_.save(std::as_bytes(std::span(text)));
}

} // namespace lockstep::daemon
