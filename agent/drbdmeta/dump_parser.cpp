#include "agent/drbdmeta/dump_parser.hpp"

#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>

#include "agent/drbdmeta/console.hpp"
#include "agent/drbdmeta/dump_lexer.hpp"

namespace lockstep::drbdmeta {

namespace {

// Reads tokens in the fixed order of a dump. After the first failure everything does nothing, so
// that the order can be written down as a list.
class dump_parser {
public:
    dump_parser(std::FILE* file, dump_receiver& receiver, md_version version)
        : lexer_(file), receiver_(receiver), version_(version) {}

    result<> run() {
        dump_head head;
        read_version();
        if (version_ == md_version::v09) {
            read_nodes(head);
        } else {
            read_uuids(head);
        }
        read_fields(head);
        read_own_fields(head);
        if (!failure_) {
            hand_over(receiver_.head(head));
        }
        for (std::uint32_t i = 0; i < head.bitmaps && !failure_; ++i) {
            read_bitmap(i);
        }
        check(token::end, "end of file");
        return failure_ ? result<>(tl::unexpected(*failure_)) : result<>();
    }

private:
    void fail_here(std::string_view expected) {
        std::string found;
        if (!lexer_.complaint().empty()) {
            found = "\n";
        } else if (last_ == token::end) {
            found = ", but end of file encountered\n";
        } else if (last_ == token::number || last_ == token::hex32 || last_ == token::hex64) {
            found = ", not some number\n";
        } else {
            found = fmt::format(", not '{}'\n", lexer_.text());
        }
        refuse(lexer_.complaint() + fmt::format("Parse error in line {}: {} expected{}",
                                                lexer_.line(), expected, found));
    }

    void refuse(std::string text) {
        if (!failure_) {
            failure_ = stop(10, std::move(text)).value();
        }
    }

    void hand_over(const result<>& taken) {
        if (!taken && !failure_) {
            failure_ = taken.error();
        }
    }

    void advance() {
        if (!failure_) {
            last_ = lexer_.next();
        }
    }

    bool expect(token wanted, std::string_view name) {
        advance();
        return check(wanted, name);
    }

    bool check(token wanted, std::string_view name) {
        if (!failure_ && last_ != wanted) {
            fail_here(name);
        }
        return !failure_;
    }

    bool expect_keyword(std::string_view word) {
        advance();
        return check_keyword(word);
    }

    bool check_keyword(std::string_view word) {
        if (!failure_ && (last_ != token::word || lexer_.text() != word)) {
            fail_here(fmt::format("keyword '{}'", word));
        }
        return !failure_;
    }

    void expect_semicolon() { expect(token::semicolon, "semicolon (;)"); }

    std::uint64_t expect_number() {
        const bool good = expect(token::number, "number ([0-9], up to 19 digits)");
        const std::uint64_t value = good ? lexer_.value() : 0;
        expect_semicolon();
        return value;
    }

    std::uint32_t expect_small_number(std::string_view field) {
        const std::uint64_t value = expect_number();
        if (value > 0xffffffffU) {
            refuse(
                fmt::format("Invalid value for {} in line {}: {}\n", field, lexer_.line(), value));
            return 0;
        }
        return static_cast<std::uint32_t>(value);
    }

    // A number from -1 to `last`.
    std::int32_t expect_index(std::string_view field, std::int32_t last) {
        advance();
        if (last_ == token::minus_one) {
            expect_semicolon();
            return -1;
        }
        const bool good = check(token::number, "number (-1 or more)");
        if (good && lexer_.value() > static_cast<std::uint64_t>(last)) {
            refuse(fmt::format("Invalid value for {} in line {}: {}\n", field, lexer_.line(),
                               lexer_.value()));
        }
        const auto value = failure_ ? -1 : static_cast<std::int32_t>(lexer_.value());
        expect_semicolon();
        return value;
    }

    // "[N]", N at most `last`.
    std::uint32_t expect_subscript(std::uint32_t last) {
        expect(token::open_bracket, "opening bracket ([)");
        expect(token::number, "number ([0-9], up to 19 digits)");
        const std::uint64_t value = failure_ ? 0 : lexer_.value();
        if (value > last) {
            refuse(fmt::format("Invalid subscript in line {}: {}, at most {} is possible\n",
                               lexer_.line(), value, last));
        }
        expect(token::close_bracket, "closing bracket (])");
        return failure_ ? 0 : static_cast<std::uint32_t>(value);
    }

    std::uint32_t expect_flags() {
        expect_keyword("flags");
        const bool good = expect(token::hex32, "an 8-digit hex number");
        const auto value = good ? static_cast<std::uint32_t>(lexer_.value()) : 0;
        expect_semicolon();
        return value;
    }

    std::uint64_t expect_hex64() {
        const bool good = expect(token::hex64, "a 16-digit hex number");
        const std::uint64_t value = good ? lexer_.value() : 0;
        expect_semicolon();
        return value;
    }

    void read_version() {
        expect_keyword("version");
        if (expect(token::string,
                   "short quoted string (\"..up to 20 characters, no newline..\")") &&
            lexer_.text() != name_of(version_)) {
            refuse(fmt::format("dump is '{}' you requested '{}'.\n", lexer_.text(),
                               name_of(version_)));
        }
        expect_semicolon();
    }

    void read_uuids(dump_head& head) {
        expect_keyword("uuid");
        expect(token::open, "opening brace ({)");
        head.uuids.current = expect_hex64();
        head.uuids.bitmap = expect_hex64();
        head.uuids.history[0] = expect_hex64();
        head.uuids.history[1] = expect_hex64();
        head.flags = expect_flags();
        expect(token::close, "closing brace (})");
    }

    // What v09 has in the place of the above.
    void read_nodes(dump_head& head) {
        expect_keyword("max-peers");
        const std::uint64_t bitmaps = expect_number();
        if (!failure_ && (bitmaps < 1 || bitmaps > format::peers_max)) {
            refuse(fmt::format("Invalid value for max-peers in line {}: {}, 1 to {} are possible\n",
                               lexer_.line(), bitmaps, format::peers_max));
        }
        head.bitmaps = failure_ ? 0 : static_cast<std::uint32_t>(bitmaps);
        expect_keyword("node-id");
        head.node_id = expect_index("node-id", format::peers_max);
        expect_keyword("current-uuid");
        head.uuids.current = expect_hex64();
        head.flags = expect_flags();
        advance();
        // drbd-utils before 9.27 leave it out.
        if (!failure_ && last_ == token::word && lexer_.text() == "members") {
            head.members = expect_hex64();
            advance();
        }
        std::uint64_t seen = 0;
        for (std::size_t i = 0; i < head.peers.size() && !failure_; ++i) {
            check_keyword("peer");
            const std::uint32_t id = expect_subscript(format::peers_max);
            if (!failure_ && (seen >> id & 1U) != 0) {
                refuse(fmt::format("peer[{}] for the second time in line {}\n", id, lexer_.line()));
            }
            seen |= std::uint64_t{1} << id;
            read_peer(head.peers.at(id), head.bitmaps);
            advance();
        }
        if (const auto good = format::check_peers(head); !failure_ && !good) {
            refuse(fmt::format("Invalid peers in line {}: {}\n", lexer_.line(), good.error().what));
        }
        check_keyword("history-uuids");
        expect(token::open, "opening brace ({)");
        for (auto& uuid : head.past) {
            uuid = expect_hex64();
        }
        expect(token::close, "closing brace (})");
    }

    void read_peer(format::peer_record& peer, std::uint32_t bitmaps) {
        expect(token::open, "opening brace ({)");
        expect_keyword("bitmap-index");
        peer.bitmap_index = expect_index("bitmap-index", static_cast<std::int32_t>(bitmaps) - 1);
        expect_keyword("bitmap-uuid");
        peer.bitmap_uuid = expect_hex64();
        expect_keyword("bitmap-dagtag");
        peer.bitmap_dagtag = expect_hex64();
        peer.flags = expect_flags();
        expect(token::close, "closing brace (})");
    }

    void read_fields(dump_head& head) {
        expect_keyword("la-size-sect");
        head.la_size_sectors = expect_number();
        expect_keyword("bm-byte-per-bit");
        const std::uint64_t bytes_per_bit = expect_number();
        const bool is_v09 = version_ == md_version::v09;
        if (!failure_ && (is_v09 ? !format::is_bitmap_granularity(bytes_per_bit)
                                 : bytes_per_bit != format::block_bytes)) {
            refuse(fmt::format("Invalid value for bm-byte-per-bit in line {}: {}, only {} is "
                               "supported\n",
                               lexer_.line(), bytes_per_bit,
                               is_v09 ? "a power of two from 4096 to 1048576" : "4096"));
        }
        head.bytes_per_bit = static_cast<std::uint32_t>(bytes_per_bit);
        expect_keyword("device-uuid");
        head.device_uuid = expect_hex64();
        expect_keyword("la-peer-max-bio-size");
        head.peer_max_bio_size = expect_small_number("la-peer-max-bio-size");
        advance();
        // Dumps of 8.3 know no striping and go on with the bitmap.
        if (!failure_ && last_ == token::word && lexer_.text() == "bm") {
            return;
        }
        check_keyword("al-stripes");
        head.al_stripes = expect_small_number("al-stripes");
        expect_keyword("al-stripe-size-4k");
        head.al_stripe_size_blocks = expect_small_number("al-stripe-size-4k");
        const format::al_striping striping{head.al_stripes, head.al_stripe_size_blocks};
        if (const auto good = format::check_striping(striping); !failure_ && !good) {
            refuse(fmt::format("Invalid activity log in line {}: {}\n", lexer_.line(),
                               good.error().what));
        }
        advance();
    }

    void read_own_fields(dump_head& head) {
        format::checkpoint* checkpoint = head.checkpoints.data();
        for (; !failure_ && last_ == token::word; advance()) {
            if (lexer_.text() == "position") {
                head.position = expect_hex64();
            } else if (lexer_.text() == "voters") {
                head.voters = expect_hex64();
            } else if (lexer_.text() == "checkpoint-index" && version_ == md_version::v09) {
                const std::uint64_t index = expect_hex64();
                if (index >= head.checkpoints.size()) {
                    refuse(fmt::format("Invalid checkpoint-index in line {}: it must be below {}\n",
                                       lexer_.line(), head.checkpoints.size()));
                    return;
                }
                checkpoint = &head.checkpoints.at(index);
            } else if (lexer_.text() == "checkpoint-own") {
                checkpoint->own = expect_hex64();
            } else if (lexer_.text() == "checkpoint-seen") {
                checkpoint->seen = expect_hex64();
            } else if (lexer_.text() == "unbroken-sync") {
                head.unbroken_sync = expect_hex64();
            } else if (lexer_.text() == "device-block") {
                head.device_block = expect_hex64();
            } else if (lexer_.text() == "v08-flags") {
                // The ordinary field is dumped as zero, so another value there was set by hand.
                const auto dumped = static_cast<std::uint32_t>(expect_hex64());
                head.flags = head.flags != 0 ? head.flags : dumped;
            } else {
                return;
            }
        }
    }

    void read_bitmap(std::uint32_t index) {
        if (version_ == md_version::v08) {
            check_keyword("bm");
        } else {
            check_keyword("bitmap");
            if (expect_subscript(format::peers_max) != index) {
                refuse(fmt::format("bitmap[{}] expected in line {}\n", index, lexer_.line()));
            }
        }
        if (!failure_) {
            hand_over(receiver_.bitmap(index));
        }
        expect(token::open, "opening brace ({)");
        while (!failure_) {
            advance();
            if (last_ == token::close) {
                advance();
                return;
            }
            std::uint64_t count = 1;
            if (last_ == token::number) {
                count = lexer_.value();
                expect_keyword("times");
                advance();
                check(token::hex64, "a 16-digit hex number");
            }
            check(token::hex64, "repeat count, 16-digit hex number, or closing brace (})");
            const std::uint64_t word = lexer_.value();
            expect_semicolon();
            if (!failure_) {
                hand_over(receiver_.words(count, word));
            }
        }
    }

    dump_lexer lexer_;
    dump_receiver& receiver_;
    md_version version_;
    token last_ = token::end;
    std::optional<error> failure_;
};

} // namespace

result<> parse_dump(std::FILE* file, dump_receiver& receiver, md_version version) {
    return dump_parser(file, receiver, version).run();
}

} // namespace lockstep::drbdmeta
