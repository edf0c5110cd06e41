#include "agent/drbdmeta/command_line.hpp"

#include <getopt.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <iterator>

#include <fmt/format.h>

#include "agent/drbdmeta/console.hpp"
#include "kernel/format/superblock.hpp"

namespace lockstep::drbdmeta {

namespace {

// The largest activity log that drbdmeta makes: 32 MiB.
constexpr std::uint64_t al_blocks_created_max = 8192;
constexpr std::uint64_t peer_max_bio_size_max = 1U << 20U;
constexpr long node_id_max = 31;

struct option_values {
    std::uint64_t stripes = 1;
    std::uint64_t stripe_blocks = 8;
    std::optional<std::uint64_t> node_id;
};

tl::unexpected<error> usage(const std::string& program) {
    std::string text = fmt::format(
        "\nUSAGE: {} [--force] DEVICE FORMAT [FORMAT ARGS...] COMMAND [CMD ARGS...]\n", program);
    text += "\nFORMATS:\n  v06 minor\n  v07 device index\n  v08 device index\n  v09 device index\n";
    text += "\nCOMMANDS:\n";
    for (const auto& command : commands()) {
        if (command.in_usage) {
            text += fmt::format("  {}{} {}\n", command.name,
                                command.takes_node_id ? " --node-id {val}" : "",
                                command.arguments == nullptr ? "" : command.arguments);
        }
    }
    console(false, 0).print(text);
    return stop(20);
}

// A number with an optional unit; the value is in units of 2^default_shift bytes, and a smaller
// unit rounds up.
result<std::uint64_t> number(const std::string& text, unsigned default_shift) {
    char* end = nullptr;
    errno = 0;
    const bool digits = !text.empty() && std::isdigit(static_cast<unsigned char>(text[0])) != 0;
    std::uint64_t value = digits ? std::strtoull(text.c_str(), &end, 10) : 0;
    const std::string unit = digits ? end : "?";
    unsigned shift = default_shift;
    if (unit == "K" || unit == "k") {
        shift = 10;
    } else if (unit == "M" || unit == "m") {
        shift = 20;
    } else if (unit == "G" || unit == "g") {
        shift = 30;
    } else if (unit == "s") {
        shift = 9;
    } else if (!unit.empty()) {
        return stop(20, fmt::format("{} is not a valid number\n", text));
    }
    if (errno != 0 || value > (~std::uint64_t{0} >> shift)) {
        return stop(20, fmt::format("{}: out of range\n", text));
    }
    value <<= shift;
    const std::uint64_t one = std::uint64_t{1} << default_shift;
    return value / one + (value % one != 0 ? 1 : 0);
}

result<bitmap_mode> read_bitmap_mode(const std::string& text) {
    constexpr std::array names = {"automatic", "zeroout", "pwrite", "skip"};
    for (std::size_t i = 0; i < names.size(); ++i) {
        if (text == names[i]) {
            return static_cast<bitmap_mode>(i);
        }
    }
    return stop(10, fmt::format("invalid initialize-bitmap-mode \"{}\", should be one of "
                                "automatic|zeroout|pwrite|skip\n",
                                text));
}

result<> take_peer_max_bio_size(invocation& into, const std::string& text) {
    const auto value = number(text, 0);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (*value > peer_max_bio_size_max) {
        return stop(10, "peer-max-bio-size out of range (0...1M)\n");
    }
    into.peer_max_bio_size = static_cast<std::uint32_t>(*value);
    return {};
}

result<> take_node_id(option_values& into, const std::string& text) {
    const auto value = number(text, 0);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (*value > node_id_max) {
        return stop(10, fmt::format("node-id out of range (0...{})\n", node_id_max));
    }
    into.node_id = *value;
    return {};
}

result<> take_initial_uuid(invocation& into, const std::string& text) {
    constexpr std::uint64_t reserved_max = 5; // none and "just created", each with the role bit
    std::uint64_t value = 0;
    const char* const end = text.data() + text.size();
    const auto [last, problem] =
        std::from_chars(text.data() + (text.starts_with("0x") ? 2 : 0), end, value, 16);
    if (problem != std::errc() || last != end || value <= reserved_max) {
        return stop(10, fmt::format("--initial-current-uuid {}: give a number above {} in up to 16 "
                                    "hexadecimal digits\n",
                                    text, reserved_max));
    }
    into.initial_uuid = value & ~std::uint64_t{1};
    return {};
}

result<> take_device_uuid(invocation& into, const std::string& text) {
    const char* const end = text.data() + text.size();
    const auto [last, problem] = std::from_chars(text.data(), end, into.device_uuid, 16);
    if (problem != std::errc() || last != end || into.device_uuid == 0) {
        return stop(10, fmt::format("--assign-device-uuid {}: give a number above 0 in up to 16 "
                                    "hexadecimal digits\n",
                                    text));
    }
    return {};
}

result<> take_striping(invocation& into, std::uint64_t& field, const std::string& text,
                       unsigned shift, std::uint64_t divisor) {
    const auto value = number(text, shift);
    if (!value) {
        return tl::unexpected(value.error());
    }
    field = *value / divisor;
    into.striping_given = true;
    return {};
}

result<> take_option(int option, const std::string& value, invocation& into,
                     option_values& values) {
    switch (option) {
    case 0:
        return {};
    case 'f':
        into.force = true;
        return {};
    case 'v':
        ++into.verbosity;
        return {};
    case 'D':
        return take_device_uuid(into, value);
    case 'p':
        return take_peer_max_bio_size(into, value);
    case 'i':
        return take_node_id(values, value);
    case 's':
        return take_striping(into, values.stripes, value, 0, 1);
    case 'z':
        return take_striping(into, values.stripe_blocks, value, 10, 4);
    case 'O':
        if (value != "binary" && value != "hex" && value != "json") {
            return stop(10, fmt::format("--output-format {}: give binary, hex or json\n", value));
        }
        into.output_format = value;
        return {};
    case 'U':
        return take_initial_uuid(into, value);
    case 'C':
        into.initial_flags |= format::md_flag::consistent;
        return {};
    case 'T':
        into.initial_flags |= format::md_flag::consistent | format::md_flag::was_up_to_date;
        return {};
    case 'P':
        return stop(10, "--peers-outdated is not supported. Leave it out, and promote this node "
                        "without its peers by drbdadm primary --force.\n");
    case 'R':
        return stop(10, "--rotate-uuids is not supported. Leave it out, and run drbdadm "
                        "new-current-uuid after the attach.\n");
    case 'b': {
        const auto mode = read_bitmap_mode(value);
        if (!mode) {
            return tl::unexpected(mode.error());
        }
        into.bitmap = *mode;
        return {};
    }
    default:
        return usage(into.program);
    }
}

result<> read_options(int argc, char** argv, invocation& into, option_values& values) {
    int ignore_sanity_checks = 0;
    int dry_run = 0;
    const std::array<option, 18> known = {{
        {"ignore-sanity-checks", no_argument, &ignore_sanity_checks, 1},
        {"dry-run", no_argument, &dry_run, 1},
        {"tentative", no_argument, &dry_run, 1},
        {"force", no_argument, nullptr, 'f'},
        {"verbose", no_argument, nullptr, 'v'},
        {"peer-max-bio-size", required_argument, nullptr, 'p'},
        {"node-id", required_argument, nullptr, 'i'},
        {"al-stripes", required_argument, nullptr, 's'},
        {"al-stripe-size-kB", required_argument, nullptr, 'z'},
        {"initialize-bitmap", required_argument, nullptr, 'b'},
        {"initial-current-uuid", required_argument, nullptr, 'U'},
        {"assign-device-uuid", required_argument, nullptr, 'D'},
        {"consistent", no_argument, nullptr, 'C'},
        {"uptodate", no_argument, nullptr, 'T'},
        {"peers-outdated", no_argument, nullptr, 'P'},
        {"rotate-uuids", no_argument, nullptr, 'R'},
        {"output-format", required_argument, nullptr, 'O'},
        {nullptr, 0, nullptr, 0},
    }};
    for (;;) {
        const int found = getopt_long(argc, argv, "fvp:i:s:z:b:", known.data(), nullptr);
        if (found == -1) {
            break;
        }
        if (auto taken = take_option(found, optarg == nullptr ? "" : optarg, into, values);
            !taken) {
            return taken;
        }
    }
    into.ignore_sanity_checks = ignore_sanity_checks != 0;
    into.dry_run = dry_run != 0;
    return {};
}

result<format::placement> read_index(const std::string& text) {
    if (text == "internal" || text == "flex-internal") {
        return format::placement{format::placement_kind::internal, 0};
    }
    if (text == "flex-external") {
        return format::placement{format::placement_kind::flex_external, 0};
    }
    char* end = nullptr;
    errno = 0;
    const long index = std::strtol(text.c_str(), &end, 0);
    if (text.empty() || *end != 0 || index < 0 || index > 255 || errno != 0) {
        return stop(20, fmt::format("'{}' is not a valid index number.\n", text));
    }
    return format::placement{format::placement_kind::indexed, static_cast<std::uint32_t>(index)};
}

result<md_version> read_version(const std::string& name) {
    for (const auto version : {md_version::v08, md_version::v09}) {
        if (name == name_of(version)) {
            return version;
        }
    }
    if (name == "v06" || name == "v07") {
        return stop(20, fmt::format("Metadata of format {} (DRBD {}) is not supported: convert it "
                                    "to v08 with the drbdmeta of drbd-utils.\n",
                                    name, name == "v06" ? "0.6" : "0.7"));
    }
    return stop(20, fmt::format("Unknown format '{}'.\n", name));
}

result<> read_words(std::vector<std::string> words, invocation& into) {
    if (words.empty()) {
        return usage(into.program);
    }
    into.drbd_device = words[0];
    if (words.size() < 2) {
        return stop(20, "Format identifier missing\n");
    }
    const auto version = read_version(words[1]);
    if (!version) {
        return tl::unexpected(version.error());
    }
    into.version = *version;
    if (words.size() < 4) {
        return stop(20, "Too few arguments for format\n");
    }
    into.device = words[2];
    const auto where = read_index(words[3]);
    if (!where) {
        return tl::unexpected(where.error());
    }
    into.where = *where;
    if (words.size() < 5) {
        return stop(20, "command missing\n");
    }
    for (const auto& command : commands()) {
        if (words[4] == command.name) {
            into.command = &command;
        }
    }
    if (into.command == nullptr) {
        return stop(20, fmt::format("Unknown command '{}'.\n", words[4]));
    }
    into.arguments.assign(std::make_move_iterator(words.begin() + 5),
                          std::make_move_iterator(words.end()));
    return {};
}

// How many bitmaps metadata of v09 shall have.
result<> take_max_peers(invocation& call) {
    const std::string_view verb = call.command->name;
    if (call.version != md_version::v09 || (verb != "create-md" && !verb.ends_with("-max-peers"))) {
        return {};
    }
    if (call.arguments.empty()) {
        return stop(20, fmt::format("USAGE: {} MINOR v09 ... {} MAX_PEERS\n\n"
                                    "  MAX_PEERS argument missing\n",
                                    call.program, verb));
    }
    const auto value = number(call.arguments[0], 0);
    if (!value) {
        return tl::unexpected(value.error());
    }
    if (*value < 1 || *value > format::peers_max) {
        return stop(20, fmt::format("MAX_PEERS argument not in allowed range 1 .. {}.\n",
                                    format::peers_max));
    }
    call.max_peers = static_cast<std::uint32_t>(*value);
    return {};
}

result<> check_combination(invocation& call, const option_values& values) {
    const std::string command = call.command->name;
    if (call.peer_max_bio_size != 0 && command != "create-md") {
        return stop(10, "The --peer-max-bio-size option is only allowed with create-md\n");
    }
    if ((call.initial_uuid || call.initial_flags != 0) && command != "create-md") {
        return stop(10, "--initial-current-uuid, --consistent and --uptodate are only allowed with "
                        "create-md\n");
    }
    if (call.device_uuid != 0 && command != "create-md") {
        return stop(10, "--assign-device-uuid is only allowed with create-md\n");
    }
    if (!call.output_format.empty() && command != "dump-superblock") {
        return stop(10, "--output-format is only allowed with dump-superblock\n");
    }
    if (call.initial_flags != 0 && !call.initial_uuid) {
        return stop(10, "--consistent and --uptodate need --initial-current-uuid\n");
    }
    if (call.striping_given && command != "create-md" && command != "restore-md") {
        return stop(10, "The --al-stripe* options are only allowed with create-md and "
                        "restore-md\n");
    }
    const bool overflow =
        values.stripe_blocks != 0 && values.stripes > al_blocks_created_max / values.stripe_blocks;
    if (overflow) {
        return stop(10, "invalid (too large) al-stripe* settings\n");
    }
    if (values.stripes * values.stripe_blocks < format::al_blocks_min) {
        return stop(10, "invalid (too small) al-stripe* settings\n");
    }
    call.striping = {static_cast<std::uint32_t>(values.stripes),
                     static_cast<std::uint32_t>(values.stripe_blocks)};
    if (values.node_id && !call.command->takes_node_id) {
        return stop(10,
                    fmt::format("The {} command does not accept the --node-id option\n", command));
    }
    if (call.version == md_version::v08) {
        if (values.node_id && *values.node_id != 0) {
            console(false, 0).remark("Not v09, implicitly set --node-id = 0\n");
        }
        return {};
    }
    if (!values.node_id && call.command->takes_node_id) {
        return stop(10, fmt::format("The {} command requires the --node-id option\n", command));
    }
    if (values.node_id) {
        call.node_id = static_cast<std::uint32_t>(*values.node_id);
    }
    return {};
}

} // namespace

const char* name_of(md_version version) {
    return version == md_version::v08 ? "v08" : "v09";
}

const std::vector<command_info>& commands() {
    static const std::vector<command_info> table = {
        {"get-gi", nullptr, true, true, false},
        {"show-gi", nullptr, true, true, false},
        {"dump-md", nullptr, true, false, false},
        {"restore-md", "file", true, false, true},
        {"verify-dump", "file", true, false, false},
        {"apply-al", nullptr, true, false, true},
        {"wipe-md", nullptr, true, false, true},
        {"outdate", nullptr, true, false, true},
        {"invalidate", nullptr, true, false, true},
        {"dstate", nullptr, true, false, false},
        {"read-dev-uuid", nullptr, false, false, false},
        {"write-dev-uuid", "VAL", false, false, true},
        {"set-gi", ":::VAL:VAL:...", false, true, true},
        {"check-resize", nullptr, true, false, true},
        {"create-md",
         "[--peer-max-bio-size {val}] [--al-stripes {val}] [--al-stripe-size-kB {val}] "
         "{max_peers}",
         true, false, true},
        {"forget-peer", nullptr, true, true, true},
        {"set-max-peers", "{max_peers}", false, false, true},
        {"check-max-peers", "{max_peers}", false, false, false},
        {"roll-back", "{data_device} {undo_file}", false, false, true},
        {"await-discard", "{node_mask}", false, false, true},
        {"repair-md", nullptr, false, false, true},
        {"dump-superblock", nullptr, false, false, false},
        {"hexdump-superblock", nullptr, false, false, false},
    };
    return table;
}

result<invocation> read_command_line(int argc, char** argv) {
    invocation call;
    const std::string name = argc > 0 ? argv[0] : "drbdmeta";
    call.program = name.substr(name.find_last_of('/') + 1);
    call.words.emplace_back(call.program);
    for (int i = 1; i < argc; ++i) {
        call.words.emplace_back(argv[i]);
    }
    if (argc < 4) {
        return usage(call.program);
    }
    option_values values;
    const auto good = read_options(argc, argv, call, values)
                          .and_then([&] {
                              return read_words({argv + optind, argv + argc}, call);
                          })
                          .and_then([&] { return check_combination(call, values); })
                          .and_then([&] { return take_max_peers(call); });
    if (!good) {
        return tl::unexpected(good.error());
    }
    return call;
}

} // namespace lockstep::drbdmeta
