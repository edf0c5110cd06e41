#include "kernel/tls/files.hpp"

#include <unistd.h>

#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "kernel/base/text_file.hpp"

namespace lockstep::tls {

namespace {

constexpr const char* system_truststore = "/etc/ssl/certs/ca-certificates.crt";

std::string trimmed(std::string text) {
    constexpr const char* blanks = " \t\r";
    text.erase(text.find_last_not_of(blanks) + 1);
    return text.erase(0, text.find_first_not_of(blanks));
}

std::string with_line_feeds(std::string_view given) {
    std::string text(given);
    for (std::size_t at = 0; at < text.size(); ++at) {
        text[at] = text[at] == '\r' && text[at + 1] != '\n' ? '\n' : text[at];
    }
    return text;
}

file* file_for_key(role_files& of, std::string_view key) {
    return key == "x509.certificate"   ? &of.certificate
           : key == "x509.private_key" ? &of.key
           : key == "x509.truststore"  ? &of.truststore
           : key == "x509.crl"         ? &of.revocations
                                       : nullptr;
}

void add_defaults(role_files& to) {
    // tlshd trusts the system's authorities unless its configuration names others.
    if (!to.certificate.path.empty() && to.truststore.path.empty()) {
        to.truststore.path = system_truststore;
    }
    for (const auto& [each, name] :
         {std::pair(&to.certificate, "tls.crt"), std::pair(&to.key, "tls.key"),
          std::pair(&to.truststore, "ca.crt")}) {
        if (each->path.empty()) {
            each->path = fmt::format("{}/{}", default_directory, name);
        }
    }
}

} // namespace

std::array<file*, 8> node_files::all() {
    return {&client.certificate, &client.key, &client.truststore, &client.revocations,
            &server.certificate, &server.key, &server.truststore, &server.revocations};
}

result<node_files> parse_tlshd_config(const file& config) {
    node_files found;
    role_files* section = nullptr;
    std::istringstream lines{with_line_feeds(without_byte_order_mark(config.text))};
    std::size_t number = 0;
    for (std::string line; std::getline(lines, line);) {
        ++number;
        line = trimmed(line);
        const std::size_t equals = line.find('=');
        if (line.starts_with('[')) {
            section = line == "[authenticate.client]"   ? &found.client
                      : line == "[authenticate.server]" ? &found.server
                                                        : nullptr;
        } else if (section == nullptr || line.empty() || line.starts_with('#')) {
            continue;
        } else if (equals == std::string::npos) {
            return fail("the line has no '='", fmt::format("{}:{}", config.path, number),
                        "write it as x509.certificate=/path/to/file");
        } else if (file* const named = file_for_key(*section, trimmed(line.substr(0, equals)))) {
            named->path = trimmed(line.substr(equals + 1));
        }
    }
    add_defaults(found.client);
    add_defaults(found.server);
    return found;
}

result<node_files> find_files() {
    // In the order of tlshd, whose package installs the second file as a template.
    for (const char* path : {"/etc/tlshd.conf", "/etc/tlshd/config"}) {
        if (::access(path, F_OK) == 0) {
            file config{path, {}};
            return read_into(config).and_then([&] { return parse_tlshd_config(config); });
        }
    }
    return parse_tlshd_config({});
}

result<> read_into(file& wanted) {
    auto text = read_file_unchanged(wanted.path);
    if (!text) {
        return fail(text.error().what, wanted.path, "lockstep certificates creates the TLS files");
    }
    if (text->size() > file_bytes_max || text->find('\0') != std::string::npos) {
        return fail("it is not a text file of at most 1 MiB", wanted.path,
                    "certificates and keys must be in PEM format");
    }
    wanted.text = *std::move(text);
    return {};
}

result<node_files> read_files() {
    return find_files().and_then([](node_files found) -> result<node_files> {
        for (file* each : found.all()) {
            if (const result<> done = each->path.empty() ? result<>() : read_into(*each); !done) {
                return tl::unexpected(done.error());
            }
        }
        return found;
    });
}

std::string encode_files(node_files from) {
    std::string bytes;
    for (const file* each : from.all()) {
        bytes += each->path + '\0' + each->text + '\0';
    }
    return bytes;
}

result<node_files> decode_files(std::string_view bytes) {
    node_files found;
    for (file* each : found.all()) {
        for (std::string* field : {&each->path, &each->text}) {
            const std::size_t end = bytes.find('\0');
            if (end == std::string_view::npos) {
                return fail("the keeper's copy of the TLS files is incomplete");
            }
            *field = bytes.substr(0, end);
            bytes.remove_prefix(end + 1);
        }
    }
    return found;
}

} // namespace lockstep::tls
