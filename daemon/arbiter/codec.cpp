#include "daemon/arbiter/codec.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <fmt/format.h>

#include "daemon/arbiter/restored_state.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::arbiter {

namespace {

constexpr std::array<std::byte, 4> magic = {std::byte{'L'}, std::byte{'S'}, std::byte{'T'},
                                            std::byte{'P'}};
constexpr std::size_t head_bytes = 12;

// --- the two directions: a field is named once, in fields() below, for both ---

// Leaves room for the head of the frame.
class writer {
public:
    template <class Integer>
    void number(Integer value) {
        store_big(extend(sizeof value), value);
    }
    void flag(bool value) { number(static_cast<std::uint8_t>(value)); }
    void text(const std::string& value) {
        number(static_cast<std::uint16_t>(value.size()));
        std::ranges::copy(std::as_bytes(std::span(value)), extend(value.size()));
    }
    template <class Items, class Each>
    void list(const Items& items, Each each) {
        number(static_cast<std::uint32_t>(items.size()));
        for (const auto& item : items) {
            each(item);
        }
    }
    std::vector<std::byte> take() {
        out_.resize(used_);
        return std::move(out_);
    }

private:
    static constexpr std::size_t usual_bytes = 256;

    std::byte* extend(std::size_t by) {
        if (used_ + by > out_.size()) {
            out_.resize(2 * (used_ + by));
        }
        return out_.data() + std::exchange(used_, used_ + by);
    }

    std::vector<std::byte> out_ = std::vector<std::byte>(usual_bytes);
    std::size_t used_ = head_bytes;
};

class reader {
public:
    explicit reader(const_byte_span bytes) : from_(bytes) {}

    template <class Integer>
    void number(Integer& value) {
        value = from_.take<Integer>();
    }
    void flag(bool& value) {
        const auto taken = from_.take<std::uint8_t>();
        value = taken == 1;
        good_ &= taken <= 1;
    }
    void text(std::string& value, std::size_t bytes_max = name_bytes_max) {
        const auto size = from_.take<std::uint16_t>();
        good_ &= size <= bytes_max;
        const auto bytes = good_ ? from_.take_bytes(size) : const_byte_span{};
        value.assign(reinterpret_cast<const char*>(bytes.data()), bytes.size());
    }
    // Calls `each` as often as the list says there are entries.
    template <class Each>
    void list(Each each) {
        const auto count = from_.take<std::uint32_t>();
        good_ &= count <= entries_max;
        for (std::uint32_t i = 0; i < count && good(); ++i) {
            each();
        }
    }
    void refuse() { good_ = false; }
    bool good() const { return good_ && from_.ok(); }
    bool done() const { return good() && from_.remaining() == 0; }

private:
    byte_reader from_;
    bool good_ = true;
};

void fields(writer& to, const vote_list& value) {
    to.list(value, [&](const auto& each) {
        to.number(each.first);
        to.number(each.second);
    });
}
void fields(reader& from, vote_list& value) {
    from.list([&] {
        node_id node = 0;
        std::uint32_t votes = 0;
        from.number(node);
        from.number(votes);
        value[node] = votes;
    });
}

void fields(writer& to, const node_set& value) {
    to.list(value, [&](node_id each) { to.number(each); });
}
void fields(reader& from, node_set& value) {
    from.list([&] {
        node_id node = 0;
        from.number(node);
        value.insert(node);
    });
}

template <class Codec, class Version>
void version_fields(Codec& with, Version& value) {
    with.number(value.view);
    with.number(value.counter);
}

template <class Codec, class Head>
void head_fields(Codec& with, Head& value) {
    version_fields(with, value.at);
    with.number(value.incarnation);
    with.number(value.lineage);
}

template <class Codec, class Record>
void cluster_fields(Codec& with, Record& value) {
    head_fields(with, value);
    fields(with, value.nodes);
    fields(with, value.before);
}

void node(writer& to, const std::optional<node_id>& value) {
    to.flag(value.has_value());
    to.number(value.value_or(0));
}
void node(reader& from, std::optional<node_id>& value) {
    bool there = false;
    node_id number = 0;
    from.flag(there);
    from.number(number);
    value = there ? std::optional(number) : std::nullopt;
}

template <class Codec, class Record>
void resource_fields(Codec& with, Record& value) {
    head_fields(with, value);
    with.flag(value.removed);
    with.number(value.epoch);
    node(with, value.primary);
    fields(with, value.in_sync);
    with.flag(value.held);
    node(with, value.preferred);
    with.flag(value.moving);
}

void resources(writer& to, const std::map<std::string, resource_record>& value) {
    to.list(value, [&](const auto& each) {
        to.text(each.first);
        resource_fields(to, each.second);
    });
}
void resources(reader& from, std::map<std::string, resource_record>& value) {
    from.list([&] {
        std::string name;
        from.text(name);
        resource_fields(from, value[name]);
    });
}

template <class Codec, class State>
void state_fields(Codec& with, State& value) {
    with.number(value.promised);
    with.flag(value.votes);
    cluster_fields(with, value.cluster);
    resources(with, value.resources);
}

void positions(writer& to, const ledger_state& value) {
    const version own = value.position.value_or(version{});
    to.flag(value.position.has_value());
    version_fields(to, own);
    to.list(value.seen, [&](const auto& each) {
        to.number(each.first);
        version_fields(to, each.second);
    });
}
void positions(reader& from, ledger_state& value) {
    bool is_stored = false;
    version own;
    from.flag(is_stored);
    version_fields(from, own);
    value.position = is_stored ? std::optional(own) : std::nullopt;
    from.list([&] {
        node_id node = 0;
        from.number(node);
        version_fields(from, value.seen[node]);
    });
}

void nonces(writer& to, const node_map<std::uint64_t>& value) {
    to.list(value, [&](const auto& each) {
        to.number(each.first);
        to.number(each.second);
    });
}
void nonces(reader& from, node_map<std::uint64_t>& value) {
    from.list([&] {
        node_id node = 0;
        std::uint64_t nonce = 0;
        from.number(node);
        from.number(nonce);
        value[node] = nonce;
    });
}

void entries(writer& to, const std::vector<acknowledged::entry>& value) {
    to.list(value, [&](const acknowledged::entry& each) {
        to.flag(each.cluster);
        to.text(each.resource);
        to.number(each.counter);
        to.number(each.lineage);
    });
}
void entries(reader& from, std::vector<acknowledged::entry>& value) {
    from.list([&] {
        acknowledged::entry& each = value.emplace_back();
        from.flag(each.cluster);
        from.text(each.resource);
        from.number(each.counter);
        from.number(each.lineage);
    });
}

void names(writer& to, const std::vector<std::string>& value) {
    to.list(value, [&](const std::string& each) { to.text(each); });
}
void names(reader& from, std::vector<std::string>& value) {
    from.list([&] { from.text(value.emplace_back()); });
}

// The last clause is often a command, which must not be shown in part.
std::string shortened(const std::string& text, std::size_t bytes_max) {
    constexpr std::string_view more = " ...";
    if (text.size() <= bytes_max) {
        return text;
    }
    const std::size_t room = bytes_max - more.size();
    const std::size_t clause = text.rfind("; ", room);
    const std::size_t end = clause != std::string::npos ? clause : text.rfind(' ', room);
    return text.substr(0, std::min(end, room)).append(more);
}

// Before codec_format_of_reasons a trouble is a sentence, and these ones have a meaning.
constexpr std::array<std::pair<trouble::kind, std::string_view>, 2> released_troubles = {
    {{trouble::kind::excluded, "lockstep.conf excludes this node"},
     {trouble::kind::distant_copy, "it is a distant copy, which only lockstep takeover promotes"}}};
constexpr std::array<std::string_view, 3> released_forces = {
    "", "demoted by force after a sync: ", "demoted by force without a complete sync: "};

std::string released_text(const trouble& value) {
    std::string text = value.text_of_cause();
    for (const auto& [what, sentence] : released_troubles) {
        text = value.what == what ? sentence : text;
    }
    return text.insert(0, released_forces.at(static_cast<std::size_t>(value.forced)));
}

trouble released_trouble(std::string text) {
    trouble made;
    for (std::size_t at = 1; at < released_forces.size(); ++at) {
        if (made.forced == trouble::force::none && text.starts_with(released_forces.at(at))) {
            made.forced = static_cast<trouble::force>(at);
            text.erase(0, released_forces.at(at).size());
        }
    }
    for (const auto& [what, sentence] : released_troubles) {
        if (text == sentence) {
            return {what, {}, {}, made.forced};
        }
    }
    constexpr std::string_view not_started = " could not be started: ";
    if (const std::size_t at = text.find(not_started); at != std::string::npos) {
        return {trouble::kind::start_failed, text.substr(0, at),
                text.substr(at + not_started.size()), made.forced};
    }
    made.what = text.empty() ? trouble::kind::none : trouble::kind::other;
    made.detail = std::move(text);
    return made;
}

void trouble_fields(writer& to, const trouble& value, std::uint8_t format) {
    if (format < codec_format_of_reasons) {
        to.text(shortened(released_text(value), name_bytes_max));
        return;
    }
    to.number(static_cast<std::uint8_t>(value.what));
    to.number(static_cast<std::uint8_t>(value.forced));
    to.text(shortened(value.subject, reason_bytes_max));
    to.text(shortened(value.detail, reason_bytes_max));
}
void trouble_fields(reader& from, trouble& value, std::uint8_t format) {
    if (format < codec_format_of_reasons) {
        std::string text;
        from.text(text, name_bytes_max);
        value = released_trouble(std::move(text));
        return;
    }
    std::uint8_t what = 0;
    std::uint8_t forced = 0;
    from.number(what);
    from.number(forced);
    from.text(value.subject, reason_bytes_max);
    from.text(value.detail, reason_bytes_max);
    // A later version may have more kinds.
    value.what = static_cast<trouble::kind>(what) > last_trouble ? trouble::kind::other
                                                                 : static_cast<trouble::kind>(what);
    value.forced = static_cast<trouble::force>(forced);
    if (value.forced > trouble::force::without_sync) {
        from.refuse();
    }
}

template <class Codec, class Entry>
void rule_fields(Codec& with, Entry& value, std::uint8_t format) {
    if (format < codec_format_of_relations) {
        return;
    }
    with.flag(value.is_pinned);
    with.flag(value.rules.is_automatic);
    with.flag(value.rules.moves_back);
    with.flag(value.rules.is_spread);
    names(with, value.rules.with);
    names(with, value.rules.apart);
    names(with, value.rules.after);
    if (format >= codec_format_of_reasons) {
        with.number(value.pause);
    }
}

template <class Codec, class Entry>
void report_fields(Codec& with, Entry& value) {
    with.text(value.resource);
    with.flag(value.running);
    with.flag(value.primary);
    with.flag(value.up_to_date);
    with.flag(value.connected);
    with.flag(value.able);
    with.number(value.rank);
}
void reports(writer& to, const std::vector<report::entry>& value, std::uint8_t format) {
    to.list(value, [&](const report::entry& each) {
        report_fields(to, each);
        to.number(static_cast<std::uint8_t>(each.services));
        trouble_fields(to, each.trouble, format);
        rule_fields(to, each, format);
    });
}
void reports(reader& from, std::vector<report::entry>& value, std::uint8_t format) {
    from.list([&] {
        report::entry& each = value.emplace_back();
        report_fields(from, each);
        std::uint8_t services = 0;
        from.number(services);
        each.services = static_cast<report::service_state>(services);
        trouble_fields(from, each.trouble, format);
        rule_fields(from, each, format);
        if (each.services > report::service_state::failed) {
            from.refuse();
        }
    });
}

// --- one overload for each kind of change and of message ---

template <class Codec, class Value>
void change_fields(Codec& with, Value& value, [[maybe_unused]] std::uint8_t format) {
    using kind = std::remove_const_t<Value>;
    if constexpr (std::is_same_v<kind, create_resource>) {
        with.number(value.incarnation);
        if (format >= codec_format_of_reasons) {
            with.flag(value.resets_wishes);
        }
    } else if constexpr (std::is_same_v<kind, found_set>) {
        with.number(value.member);
    } else if constexpr (std::is_same_v<kind, leave_set> || std::is_same_v<kind, join_set> ||
                         std::is_same_v<kind, move_to>) {
        with.number(value.node);
    } else if constexpr (std::is_same_v<kind, claim>) {
        with.flag(value.alone);
        with.flag(value.by_hand);
    } else if constexpr (std::is_same_v<kind, resign>) {
        with.flag(value.by_hand);
    } else if constexpr (std::is_same_v<kind, set_held>) {
        with.flag(value.held);
    } else if constexpr (std::is_same_v<kind, set_configuration>) {
        with.number(value.version.number);
        with.number(value.version.id);
    } else if constexpr (std::is_same_v<kind, set_nodes>) {
        fields(with, value.nodes);
    }
}

// The alternative of a variant is told by its index, one byte.
template <class Variant, class Fields>
void alternative(writer& to, const Variant& value, Fields write) {
    to.number(static_cast<std::uint8_t>(value.index()));
    std::visit(write, value);
}

template <class Variant, class Fields, std::size_t... Index>
void emplace(Variant& value, std::size_t index, Fields read, std::index_sequence<Index...>) {
    ((index == Index ? read(value.template emplace<Index>()) : void()), ...);
}

template <class Variant, class Fields>
void alternative(reader& from, Variant& value, Fields read) {
    std::uint8_t index = 0;
    from.number(index);
    if (index >= std::variant_size_v<Variant>) {
        from.refuse();
        return;
    }
    emplace(value, index, read, std::make_index_sequence<std::variant_size_v<Variant>>());
}

void stage(writer& to, proposal::stage value) {
    to.number(static_cast<std::uint8_t>(value));
}
void stage(reader& from, proposal::stage& value) {
    std::uint8_t number = 0;
    from.number(number);
    value = static_cast<proposal::stage>(number);
    if (value > proposal::stage::refused) {
        from.refuse();
    }
}

template <class Codec, class Value>
void message_fields(Codec& with, Value& value, [[maybe_unused]] std::uint8_t format) {
    using kind = std::remove_const_t<Value>;
    if constexpr (std::is_same_v<kind, present>) {
        with.number(value.nonce);
        with.number(value.newest);
    } else if constexpr (std::is_same_v<kind, hello>) {
        nonces(with, value.nonces);
        state_fields(with, value.state);
        fields(with, value.excused);
        with.flag(value.steady);
        if (format >= codec_format_of_quorum_device) {
            with.flag(value.offers_device);
        }
        if (format >= codec_format_of_two_nodes) {
            with.flag(value.claims_fencing);
        }
        if (format >= codec_format_of_positions) {
            positions(with, value.state);
        }
    } else if constexpr (std::is_same_v<kind, promised> || std::is_same_v<kind, votes_again>) {
        with.number(value.view);
    } else if constexpr (std::is_same_v<kind, acknowledged>) {
        with.number(value.view);
        entries(with, value.records);
    } else if constexpr (std::is_same_v<kind, excuse>) {
        with.number(value.node);
    } else if constexpr (std::is_same_v<kind, outdate_request>) {
        with.text(value.resource);
        version_fields(with, value.at);
    } else if constexpr (std::is_same_v<kind, outdate_answer>) {
        with.text(value.resource);
        version_fields(with, value.at);
        with.flag(value.done);
    } else if constexpr (std::is_same_v<kind, report>) {
        with.flag(value.is_all);
        reports(with, value.resources, format);
    } else {
        static_assert(std::is_same_v<kind, proposal>);
        version_fields(with, value.base);
        with.flag(value.cluster);
        with.text(value.resource);
        alternative(with, value.what, [&](auto& each) { change_fields(with, each, format); });
        stage(with, value.is);
        with.number(value.proposer);
    }
}

// --- the frame ---

std::vector<std::byte> framed(char what, std::uint8_t format, writer body) {
    body.number(std::uint32_t{0}); // the place of the checksum
    std::vector<std::byte> out = body.take();
    const std::size_t summed = out.size() - 4;
    byte_writer to(out);
    to.put_bytes(magic);
    to.put(static_cast<std::uint8_t>(what));
    to.put(format);
    to.put(std::uint16_t{0});
    to.put(static_cast<std::uint32_t>(summed - head_bytes));
    store_big(out.data() + summed, crc32c(const_byte_span(out).first(summed)));
    return out;
}

result<const_byte_span> unframed(char what, const_byte_span bytes) {
    const char* const name = what == 'M' ? "message of a daemon" : "state of the arbiter";
    if (bytes.size() < head_bytes + 4) {
        return fail(
            fmt::format("{}: {} bytes, at least {} expected", name, bytes.size(), head_bytes + 4));
    }
    byte_reader from(bytes);
    const auto begins = from.take_bytes(magic.size());
    const auto kind = from.take<std::uint8_t>();
    if (!std::equal(begins.begin(), begins.end(), magic.begin()) ||
        kind != static_cast<std::uint8_t>(what)) {
        return fail(fmt::format("{}: wrong magic number", name));
    }
    const auto format = from.take<std::uint8_t>();
    const bool known = format >= codec_format_oldest && format <= codec_format;
    if (!known || from.take<std::uint16_t>() != 0) {
        return fail(fmt::format("{}: format {}, this version knows {} to {}", name, format,
                                codec_format_oldest, codec_format));
    }
    const std::size_t body = from.take<std::uint32_t>();
    if (body != bytes.size() - head_bytes - 4) {
        return fail(fmt::format("{}: {} bytes of content announced, {} there", name, body,
                                bytes.size() - head_bytes - 4));
    }
    const auto content = from.take_bytes(body);
    if (from.take<std::uint32_t>() != crc32c(bytes.first(head_bytes + body))) {
        return fail(fmt::format("{}: checksum does not match", name));
    }
    return content;
}

} // namespace

std::vector<std::byte> encode(const message& what, std::uint8_t format) {
    const bool for_all = std::holds_alternative<present>(what);
    writer to;
    alternative(to, what, [&](const auto& each) { message_fields(to, each, format); });
    return framed('M', for_all ? codec_format_oldest : format, std::move(to));
}

result<message> decode_message(const_byte_span bytes) {
    const auto body = unframed('M', bytes);
    if (!body) {
        return tl::unexpected(body.error());
    }
    const auto format = std::to_integer<std::uint8_t>(bytes[magic.size() + 1]);
    reader from(*body);
    message out;
    alternative(from, out, [&](auto& each) { message_fields(from, each, format); });
    if (!from.done()) {
        return fail(fmt::format(
            "message of a daemon: kind {} has a wrong length or an invalid field", out.index()));
    }
    return out;
}

std::vector<std::byte> encode(const ledger_state& state, std::uint8_t format) {
    writer to;
    const ledger_state stored = with_positions_as_records(state);
    state_fields(to, stored);
    return framed('S', format, std::move(to));
}

result<ledger_state> decode_state(const_byte_span bytes) {
    const auto body = unframed('S', bytes);
    if (!body) {
        return tl::unexpected(body.error());
    }
    reader from(*body);
    ledger_state out;
    state_fields(from, out);
    if (!from.done()) {
        return fail("state of the arbiter: wrong length or invalid field");
    }
    return with_positions_from_records(std::move(out));
}

} // namespace lockstep::arbiter
