#include "daemon/cli/doctor/corosync_conf.hpp"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

namespace lockstep::doctor {

namespace {

using std::chrono::milliseconds;

// Where corosync.conf says nothing: corosync.conf(5) of corosync 3.
constexpr milliseconds default_token{3000};
constexpr milliseconds default_token_coefficient{650};

std::string_view trimmed(std::string_view text) {
    constexpr std::string_view blanks = " \t\r";
    const std::size_t begin = std::min(text.find_first_not_of(blanks), text.size());
    return text.substr(begin, text.find_last_not_of(blanks) + 1 - begin);
}

// Each line opens a section, closes it, or is a key with its value.
class corosync_reader {
public:
    explicit corosync_reader(const std::string& file) { made_.file = file; }

    result<corosync_conf> read(std::string_view text) {
        while (!text.empty() && !wrong_) {
            const std::size_t end = std::min(text.find('\n'), text.size());
            ++line_;
            take(trimmed(text.substr(0, end)));
            text.remove_prefix(std::min(end + 1, text.size()));
        }
        if (!wrong_ && !sections_.empty()) {
            refuse(fmt::format("the section {} does not end", sections_.back()), "add a line: }");
        }
        return wrong_ ? result<corosync_conf>(tl::unexpected(*wrong_)) : std::move(made_);
    }

private:
    void take(std::string_view line) {
        if (line.empty() || line.front() == '#') {
            return;
        }
        if (const std::size_t brace = line.find('{'); brace != line.npos) {
            open(trimmed(line.substr(0, brace)));
        } else if (const std::size_t colon = line.find(':'); colon != line.npos) {
            value(trimmed(line.substr(0, colon)), trimmed(line.substr(colon + 1)));
        } else if (line.front() != '}') {
            refuse("this is neither a section nor 'key: value'", "see corosync.conf(5)");
        } else if (sections_.empty()) {
            refuse("no section is open here", "take out the brace");
        } else {
            sections_.pop_back();
        }
    }

    void open(std::string_view name) {
        sections_.emplace_back(name);
        if (is_in({"nodelist", "node"})) {
            made_.nodes.emplace_back().where = here();
        }
        made_.has_device |= is_in({"quorum", "device"});
    }

    bool is_in(std::initializer_list<std::string_view> path) const {
        return std::equal(sections_.begin(), sections_.end(), path.begin(), path.end());
    }

    void value(std::string_view key, std::string_view text) {
        if (is_in({"nodelist", "node"})) {
            of_node(key, text, made_.nodes.back());
        } else if (is_in({"quorum"})) {
            of_quorum(key, text);
        } else if (is_in({"quorum", "device", "net"}) && (key == "host" || key == "algorithm")) {
            (key == "host" ? made_.device_host : made_.device_algorithm) = text;
        } else if (is_in({"quorum", "device"}) && (key == "timeout" || key == "sync_timeout")) {
            (key == "timeout" ? made_.device_timeout_ms : made_.device_sync_timeout_ms) =
                number(key, text);
        } else if (is_in({"totem"})) {
            of_totem(key, text);
        }
    }

    void of_node(std::string_view key, std::string_view text, corosync_node& into) {
        if (key == "name") {
            into.name = text;
        } else if (key.starts_with("ring") && key.ends_with("_addr")) {
            into.addresses.emplace_back(text);
            if (key == "ring0_addr") {
                into.address = text;
            }
        } else if (key == "nodeid") {
            into.id = number(key, text);
        } else if (key == "quorum_votes") {
            into.votes = number(key, text);
        }
    }

    void of_quorum(std::string_view key, std::string_view text) {
        const std::pair<std::string_view, bool*> flags[] = {
            {"two_node", &made_.two_node},
            {"last_man_standing", &made_.last_man_standing},
            {"auto_tie_breaker", &made_.auto_tie_breaker},
            {"allow_downscale", &made_.allow_downscale},
        };
        for (const auto& [name, into] : flags) {
            if (key == name) {
                *into = number(key, text) != 0;
            }
        }
        if (key == "provider") {
            made_.counts_votes = !text.empty();
        } else if (key == "wait_for_all") {
            made_.wait_for_all = number(key, text) != 0;
        } else if (key == "expected_votes") {
            made_.expected_votes = number(key, text);
        }
    }

    void of_totem(std::string_view key, std::string_view text) {
        if (key == "token") {
            made_.token = milliseconds(number(key, text));
        } else if (key == "cluster_name") {
            made_.cluster_name = text;
        } else if (key == "token_coefficient") {
            made_.token_coefficient = milliseconds(number(key, text));
        } else if (key == "consensus") {
            made_.consensus = milliseconds(number(key, text));
        } else if (key == "join") {
            made_.join = milliseconds(number(key, text));
        } else if (key == "transport") {
            made_.transport = text;
        }
    }

    std::uint32_t number(std::string_view key, std::string_view text) {
        std::uint32_t read = 0;
        const char* const end = text.data() + text.size();
        const auto [at, code] = std::from_chars(text.data(), end, read);
        if (code != std::errc() || at != end) {
            refuse(fmt::format("{} is a number, not '{}'", key, text), "");
        }
        return read;
    }

    std::string here() const { return fmt::format("{}:{}", made_.file, line_); }

    void refuse(std::string what, std::string remedy) {
        if (!wrong_) {
            wrong_ = error{std::move(what), here(), std::move(remedy)};
        }
    }

    corosync_conf made_;
    std::vector<std::string> sections_; // those that are open
    unsigned line_ = 0;
    std::optional<error> wrong_;
};

} // namespace

milliseconds corosync_conf::whole_token() const {
    const auto more =
        nodes.size() > 2 ? static_cast<int>(std::min<std::size_t>(nodes.size(), 100)) - 2 : 0;
    return token.value_or(default_token) +
           more * token_coefficient.value_or(default_token_coefficient);
}

milliseconds corosync_conf::detection() const {
    return whole_token() + consensus.value_or(whole_token() * 12 / 10);
}

const corosync_node* corosync_conf::find_node(std::string_view name) const {
    const auto found = std::find_if(nodes.begin(), nodes.end(), [name](const corosync_node& each) {
        return each.name == name;
    });
    return found != nodes.end() ? &*found : nullptr;
}

result<corosync_conf> parse_corosync_conf(std::string_view text, const std::string& file) {
    return corosync_reader(file).read(text);
}

} // namespace lockstep::doctor
