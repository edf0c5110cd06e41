#include "daemon/cli/lockstep_setup/transaction/journal_store.hpp"

#include <fcntl.h>

#include <cerrno>

#include "agent/daemon_client/socket.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

// Each lock is one byte of the lock file. Those of the drivers follow these, one for each term.
constexpr off_t supervisor_byte = 0;
constexpr off_t journal_byte = 1;

off_t byte_of_term(std::uint64_t term) {
    return journal_byte + 1 + static_cast<off_t>(term);
}

std::string lock_file() {
    return std::string(control_directory) + "/change.lock";
}

owned_fd open_lock_file() {
    return owned_fd(::open(lock_file().c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
}

struct flock range_at(off_t byte, short type) {
    struct flock range = {};
    range.l_type = type;
    range.l_whence = SEEK_SET;
    range.l_start = byte;
    range.l_len = 1;
    return range;
}

result<owned_fd> take_lock(off_t byte, short type, int command) {
    owned_fd file = open_lock_file();
    if (struct flock range = range_at(byte, type);
        !file.valid() || ::fcntl(file.get(), command, &range) != 0) {
        return fail_errno(errno, "cannot be locked", lock_file());
    }
    return file;
}

} // namespace

std::string journal_file(const std::string& state_directory) {
    return state_directory + "/change";
}

change::journal load_journal(const std::string& state_directory) {
    return read_file_unchanged(journal_file(state_directory))
        .and_then(change::decode_journal)
        .value_or(change::journal{});
}

result<bool> save_journal(const std::string& state_directory, const change::journal& what,
                          change::revision base) {
    return take_lock(journal_byte, F_WRLCK, F_OFD_SETLKW).and_then([&](const owned_fd&) {
        return change::may_replace(load_journal(state_directory), what, base)
                   ? replace_file(journal_file(state_directory), change::encode(what)).map([] {
                         return true;
                     })
                   : false;
    });
}

result<owned_fd> lock_as_driver(std::uint64_t term) {
    return take_lock(byte_of_term(term), F_RDLCK, F_OFD_SETLK);
}

bool has_driver_here(std::uint64_t term) {
    struct flock range = range_at(byte_of_term(term), F_WRLCK);
    return ::fcntl(open_lock_file().get(), F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;
}

owned_fd lock_as_supervisor() {
    return take_lock(supervisor_byte, F_WRLCK, F_OFD_SETLK).value_or(owned_fd());
}

result<read_journal::answer> read_journal::run(const apply_here_options& how) const {
    const change::journal it = load_journal(how.files.state_directory);
    return answer{it.at.term, it.at.count,
                  has_driver_here(driver_term != 0 ? driver_term : it.at.term),
                  wants_text ? change::encode(it) : ""};
}

result<bool> write_journal::run(const apply_here_options& how) const {
    return change::decode_journal(text).and_then([&](const change::journal& it) {
        return save_journal(how.files.state_directory, it, {base_term, base_count});
    });
}

} // namespace lockstep::daemon
