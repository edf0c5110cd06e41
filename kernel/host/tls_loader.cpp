#include "kernel/host/tls_loader.hpp"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "kernel/base/text_file.hpp"
#include "kernel/host/keeper_operations.hpp"

namespace lockstep::host {

// The files may exceed a message, so they travel in a memory file.
void read_tls_files_operation(keeper_job& job) {
    const auto files = tls::read_files();
    if (!files) {
        job.refuse(EINVAL, files.error().what);
        job.add_value(files.error().where);
        job.add_value(files.error().remedy);
        return;
    }
    const std::string bytes = tls::encode_files(*files);
    owned_fd copy(::memfd_create("tls-files", MFD_CLOEXEC));
    if (::pwrite(copy.get(), bytes.data(), bytes.size(), 0) != std::ssize(bytes)) {
        job.refuse(ENOMEM, "there is no memory for the certificate files");
        return;
    }
    job.hand_over(std::move(copy));
}

static result<tls::node_files> tls_files_in(const keeper_answer& answer) {
    if (answer.ok() && !answer.fds.empty()) {
        return read_text(answer.fds.front().get(), "the TLS files").and_then(tls::decode_files);
    }
    if (answer.values.size() == 2) {
        return fail(answer.sentence, answer.values[0], answer.values[1]);
    }
    // restart-engine keeps the keeper of the previous release, which lacks this operation.
    return fail("the keeper did not read the certificates: " + answer.sentence, "TLS",
                "run drbdadm down and drbdadm up");
}

tls_loader::tls_loader(event_loop& loop, keeper& companion, on_warning warn)
    : timer([](timer& self) { static_cast<tls_loader&>(self).finish(); }), loop_(loop),
      keeper_(companion), warn_(std::move(warn)) {}

void tls_loader::load(on_loaded then) {
    if (waiting_.empty()) {
        loop_.set_timer(*this, loop_.now() + second);
    }
    waiting_.push_back(std::move(then));
    if (!std::exchange(is_reading_, true)) {
        keeper_.call({"read-tls-files", {}, {}, 30'000}, [this](const keeper_answer& answer) {
            is_reading_ = false;
            take(answer);
            finish();
        });
    }
}

void tls_loader::take(const keeper_answer& answer) {
    const auto files = tls_files_in(answer);
    if (files && credentials_ && *files == files_) {
        return;
    }
    auto made = files.and_then(tls::load_credentials);
    if (made || !credentials_) {
        credentials_ = std::move(made);
        files_ = files.value_or(tls::node_files{});
        warned_.clear();
    } else if (const std::string why = made.error().where + ": " + made.error().what;
               std::exchange(warned_, why) != why) {
        warn_(why + "; TLS continues with the previous files");
    }
}

void tls_loader::finish() {
    loop_.clear_timer(*this);
    for (const on_loaded& each : std::exchange(waiting_, {})) {
        each(credentials_);
    }
}

} // namespace lockstep::host
