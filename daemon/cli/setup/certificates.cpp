#include "daemon/cli/setup/certificates.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdio>

#include <fmt/format.h>

#include "daemon/cli/setup/interview.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/tls/authority.hpp"

namespace lockstep::setup {

namespace {

result<> make_private_directory(const std::string& path) {
    return ::mkdir(path.c_str(), 0700) == 0 || errno == EEXIST
               ? result<>()
               : fail_errno(errno, "can't be made", path, "name another one with --directory");
}

result<> store_identity(const std::string& stem, const tls::identity& what) {
    return replace_file(stem + ".key", what.key, {.mode = 0600}).and_then([&] {
        return replace_file(stem + ".crt", what.certificate, {.mode = 0644});
    });
}

// The key gets its name last, so that the next run can complete or replace an interrupted CA.
result<> provide_authority(const std::string& stem) {
    const std::string key = stem + ".key";
    const std::string new_key = stem + ".new-key";
    const std::string certificate = stem + ".crt";
    const auto exists = [](const std::string& path) { return ::access(path.c_str(), F_OK) == 0; };
    if (!exists(key) && !exists(certificate)) {
        auto stored = tls::create_authority().and_then([&](const tls::identity& made) {
            return replace_file(new_key, made.key, {.mode = 0600}).and_then([&] {
                return replace_file(certificate, made.certificate, {.mode = 0644});
            });
        });
        if (!stored) {
            return stored;
        }
    }
    if (!exists(key) && exists(new_key) && ::rename(new_key.c_str(), key.c_str()) != 0) {
        return fail_errno(errno, "cannot store the key of the CA", key);
    }
    if (!exists(key) || !exists(certificate)) {
        return fail("this file of the CA is missing", exists(key) ? certificate : key,
                    "restore it, or create a new CA with another --directory");
    }
    return {};
}

} // namespace

result<> create_certificates(const certificate_order& order) {
    for (const std::string& each : order.nodes) {
        if (!consists_of(each, "._-:", 64) || !consists_of(each.substr(0, 1), "", 1)) {
            return fail("it is no host name or address of at most 64 characters", each,
                        "use the name of its section in drbd.conf");
        }
    }
    tls::file certificate{order.directory + "/ca.crt", {}};
    tls::file key{order.directory + "/ca.key", {}};
    result<> done = make_private_directory(order.directory)
                        .and_then([&] { return provide_authority(order.directory + "/ca"); })
                        .and_then([&] { return tls::read_into(certificate); })
                        .and_then([&] { return tls::read_into(key); });
    for (const std::string& each : order.nodes) {
        const std::string own = order.directory + "/" + each;
        done = done.and_then([&] { return make_private_directory(own); })
                   .and_then([&] { return tls::issue(certificate, key, each, order.days); })
                   .and_then([&](const tls::identity& made) {
                       return store_identity(own + "/tls", made);
                   })
                   .and_then([&] {
                       return replace_file(own + "/ca.crt", certificate.text, {.mode = 0644});
                   });
    }
    return done;
}

std::vector<std::string> install_command(const std::string& directory, const std::string& node,
                                         const std::string& host) {
    const std::string from = fmt::format("{}/{}/.", directory, node);
    if (node == host) {
        return {"cp", "-rp", from, std::string(tls::default_directory)};
    }
    const bool is_ipv6 = node.find(':') != std::string::npos;
    return {"scp", "-rp", from,
            fmt::format("{}:{}", is_ipv6 ? "[" + node + "]" : node, tls::default_directory)};
}

std::string shell_line(const std::vector<std::string>& words) {
    std::string line;
    for (const std::string& word : words) {
        const std::string quote = consists_of(word, "/._-:", word.size()) ? "" : "'";
        line += (line.empty() ? "" : " ") + quote;
        for (const char each : word) {
            line += each == '\'' ? R"('\'')" : std::string(1, each);
        }
        line += quote;
    }
    return line;
}

} // namespace lockstep::setup
