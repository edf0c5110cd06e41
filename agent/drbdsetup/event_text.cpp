#include "agent/drbdsetup/event_text.hpp"

#include <cstdlib>
#include <ctime>
#include <utility>

#include <fmt/format.h>

namespace lockstep::drbdsetup {

namespace {

constexpr std::size_t usual_line_bytes = 160;

void add_field(std::string& to, std::string_view key, std::string_view value) {
    to += ' ';
    to += key;
    to += ':';
    to += value;
}

std::string key_of(const control::event& what) {
    using object = control::event_object;
    std::string key;
    key.reserve(usual_line_bytes);
    key += control::name(what.object);
    if (what.object == object::none) {
        return key;
    }
    add_field(key, "name", what.resource);
    if (what.object == object::connection || what.object == object::peer_device ||
        what.object == object::helper || what.object == object::path) {
        add_field(key, "peer-node-id", fmt::to_string(what.peer_node_id.value_or(0)));
    }
    if (what.has_connection) {
        add_field(key, "conn-name", what.peer_node_id ? what.peer_name : "peer");
    }
    if (what.object == object::path) {
        add_field(key, "local", what.local_address);
        add_field(key, "peer", what.peer_address);
    }
    if (what.volume) {
        add_field(key, "volume", fmt::to_string(*what.volume));
    }
    if (what.minor) {
        add_field(key, "minor", fmt::to_string(*what.minor));
    }
    return key;
}

} // namespace

std::string timestamp(std::int64_t time_us) {
    const std::time_t seconds = time_us / 1000000;
    std::tm local = {};
    ::localtime_r(&seconds, &local);
    const long offset = local.tm_gmtoff;
    return fmt::format("{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:06}{}{:02}:{:02}",
                       local.tm_year + 1900, local.tm_mon + 1, local.tm_mday, local.tm_hour,
                       local.tm_min, local.tm_sec, time_us % 1000000, offset < 0 ? '-' : '+',
                       std::labs(offset) / 3600, std::labs(offset) / 60 % 60);
}

void event_text::add_fields(std::string& text, const control::event& what,
                            const control::event* before) const {
    for (std::size_t place = 0; place < what.fields.size(); ++place) {
        const control::event_field& field = what.fields[place];
        if (field.statistic && !style_.statistics) {
            continue;
        }
        const control::event_field* old =
            before == nullptr ? nullptr : control::find_field(*before, field.key, place);
        const bool changed = old == nullptr || old->value != field.value;
        // Statistics go with every line that is printed, except those that only say something when
        // they change.
        const bool shown = style_.full || changed || (field.statistic && !field.quiet);
        if (!shown) {
            continue;
        }
        if (what.peer_node_id && field.key == "status") { // DRBD 9 tells it as wait(2) does
            text += fmt::format(" status:{}",
                                (std::strtoul(field.value.c_str(), nullptr, 10) & 0xffU) << 8U);
            continue;
        }
        const bool with_old = style_.diff && old != nullptr && changed;
        add_field(text, field.key, with_old ? old->value + "->" + field.value : field.value);
    }
}

void event_text::rename(const control::event& what) {
    for (auto& [key, each] : std::exchange(known_, {})) {
        if (each.resource == what.resource && !what.fields.empty()) {
            each.resource = what.fields.front().value;
        }
        known_.emplace(key_of(each), each);
    }
}

std::string event_text::line(control::event what) {
    const std::string key = key_of(what);
    const auto before = known_.find(key);
    const bool lasting =
        what.object != control::event_object::none && what.object != control::event_object::helper;
    const bool compares = what.kind == control::event_kind::change && before != known_.end();
    std::string text = style_.timestamps ? timestamp(what.time_us) + " " : std::string();
    text.reserve(usual_line_bytes);
    text.append(control::name(what.kind)).append(1, ' ').append(key);
    add_fields(text, what, compares ? &before->second : nullptr);
    if (what.kind == control::event_kind::rename) {
        rename(what);
    } else if (lasting && what.kind == control::event_kind::destroy) {
        known_.erase(key);
    } else if (lasting) {
        (before != known_.end() ? before->second : known_[key]) = std::move(what);
    }
    text += '\n';
    return text;
}

} // namespace lockstep::drbdsetup
