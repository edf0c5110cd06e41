// The files that hold a node's certificate, its key and the certificates that it trusts. They are
// those of tlshd, the handshake daemon of the in-kernel DRBD 9.
#pragma once

#include <array>
#include <cstddef>
#include <string>
#include <string_view>

#include "kernel/base/error.hpp"

namespace lockstep::tls {

inline constexpr std::string_view default_directory = "/etc/tlshd.d";
inline constexpr std::size_t file_bytes_max = std::size_t{1} << 20U;

struct file {
    std::string path;
    std::string text;

    bool operator==(const file&) const = default;
};

struct role_files {
    file certificate;
    file key;
    file truststore;
    file revocations; // optional: its path may be empty

    bool operator==(const role_files&) const = default;
};

// The node that opened a socket is its TLS client, so every node needs both roles.
struct node_files {
    role_files client;
    role_files server;

    std::array<file*, 8> all();
    bool operator==(const node_files&) const = default;
};

// These two fill in only the paths. A role without a certificate gets the default directory.
result<node_files> parse_tlshd_config(const file& config);
result<node_files> find_files();

result<> read_into(file& wanted);
result<node_files> read_files();

// For passing the files from the keeper to the engine.
std::string encode_files(node_files from);
result<node_files> decode_files(std::string_view bytes);

} // namespace lockstep::tls
