// Reads and edits what libvirt prints about a guest by `virsh dumpxml`. Pure.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kernel/base/error.hpp"

namespace lockstep::guests {

constexpr std::size_t domain_bytes_max = std::size_t{4} << 20U;

struct image {
    std::string path{}; // empty: it lies on a server, or in a pool
    std::string format{};

    bool operator==(const image&) const = default;
};

struct disk {
    std::string target{}; // "vda"
    // The first is the one that the guest writes, and each other is the backing file of the one
    // before it. A drive without a medium has none.
    std::vector<image> chain{};
    bool is_chain_complete = false; // libvirt finds the rest at the start
    std::string pool{};
    std::string volume{}; // in that pool
    bool is_read_only = false;
    bool loses_flushes = false;
};

struct domain {
    std::vector<disk> disks{};
    std::vector<std::string> written{}; // besides disks: shared directories, firmware variables
    std::set<std::string> needs{};      // as in facts::data_report
};

// `file` is for messages, here and below.
result<domain> parse_domain(std::string_view text, const std::string& file);

// Gives each disk the chain that `chain_for` returns; an empty one leaves the disk as it is.
result<std::string> with_chains(std::string_view text, const std::string& file,
                                const std::function<std::vector<image>(const disk&)>& chain_for);

// `before` and `now` describe one running guest. The definition gets the disks and shared
// directories that have changed between them, and keeps the administrator's edits of all others.
result<std::string> with_changes(std::string_view definition, const std::string& file,
                                 std::string_view before, std::string_view now);

} // namespace lockstep::guests
