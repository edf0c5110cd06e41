#include "daemon/config/secrets.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <utility>

namespace lockstep::settings {

namespace {

using word_list = std::initializer_list<std::string_view>;

constexpr std::size_t nowhere = std::string_view::npos;
constexpr std::string_view white_space = " \t\r\n\v\f";

struct secret_span {
    std::size_t begin = 0;
    std::size_t end = nowhere; // nowhere: the end of whatever contains it
    bool is_remark = false;
};

struct password_option {
    std::string_view program; // the beginning of its name
    std::string_view option;
    char separator = 0; // between the user and the password, if the option takes both
};

constexpr std::array<password_option, 16> password_options = {{{"mysql", "-p"},
                                                               {"mariadb", "-p"},
                                                               {"mongo", "-p"},
                                                               {"sshpass", "-p"},
                                                               {"redis-", "-a"},
                                                               {"valkey-", "-a"},
                                                               {"ldap", "-w"},
                                                               {"ipmitool", "-P"},
                                                               {"mosquitto_", "-P"},
                                                               {"sqlcmd", "-P"},
                                                               {"snmp", "-c"},
                                                               {"snmp", "-A"},
                                                               {"curl", "-u", ':'},
                                                               {"curl", "--user", ':'},
                                                               {"smbclient", "-U", '%'},
                                                               {"smbclient", "--user", '%'}}};

bool is_name_character(char each) {
    return std::isalnum(static_cast<unsigned char>(each)) != 0 || each == '-' || each == '_';
}

bool is_one_of(std::string_view word, word_list known) {
    return std::ranges::find(known, word) != known.end();
}

std::string normal_name(std::string_view name) {
    std::string made;
    for (const char each : name) {
        made +=
            each == '_' ? '-' : static_cast<char>(std::tolower(static_cast<unsigned char>(each)));
    }
    return made;
}

std::size_t find_from(std::string_view text, std::size_t at, std::string_view wanted) {
    return std::min(text.find_first_of(wanted, at), text.size());
}

std::size_t skip_from(std::string_view text, std::size_t at, std::string_view skipped) {
    return std::min(text.find_first_not_of(skipped, at), text.size());
}

// Nothing, a placeholder such as "...", or a switch.
bool is_harmless(std::string_view value) {
    const std::size_t begin = skip_from(value, 0, " \t\r\n\"'\\=:.*");
    const std::size_t end = find_from(value, begin, " \t\r\n\"'\\;");
    const bool is_alone = skip_from(value, end, " \t\r\n\"'\\;}") == value.size();
    return is_alone && is_one_of(normal_name(value.substr(begin, end - begin)),
                                 {"", "yes", "no", "on", "off", "true", "false", "none"});
}

// The shell fetches such a value from elsewhere.
bool is_substitution(std::string_view value) {
    value.remove_prefix(skip_from(value, 0, " \t\\\""));
    return value.starts_with("$(") || value.starts_with("${") || value.starts_with('`');
}

bool has_token(std::string_view path) {
    constexpr std::size_t token_length_min = 16;
    for (std::size_t at = 0; at < path.size(); ++at) {
        const std::string_view part = path.substr(at, find_from(path, at, "/?&=.:") - at);
        if (part.size() >= token_length_min && part.find_first_of("0123456789") != nowhere) {
            return true;
        }
        at += part.size();
    }
    return false;
}

// `url` follows the "://" at `offset`. A password may contain a slash, and a path may contain an @.
void find_in_url(std::string_view url, std::size_t offset, std::vector<secret_span>& into) {
    const std::size_t first = find_from(url, 0, ":/[");
    const bool has_colon = url.substr(first).starts_with(':');
    const bool has_port =
        has_colon && url.substr(skip_from(url, first + 1, "0123456789")).starts_with('/');
    const std::size_t at_sign = url.rfind('@', has_colon && !has_port ? nowhere : first);
    if (at_sign != nowhere && (at_sign > first || has_token(url.substr(0, at_sign)))) {
        into.push_back({offset, offset + at_sign});
    }
    const std::size_t path = find_from(url, at_sign == nowhere ? 0 : at_sign, "/");
    if (path + 1 < url.size() && (url.find("hook") != nowhere || has_token(url.substr(path)))) {
        into.push_back({offset + path + 1, offset + url.size()});
    }
}

// Where the password begins, if `line` has an option of `program` at `at`.
std::size_t password_by_option(std::string_view program, std::string_view line, std::size_t at) {
    for (const password_option& each : password_options) {
        if (!program.starts_with(each.program) || !line.substr(at).starts_with(each.option)) {
            continue;
        }
        const std::size_t begin = at + each.option.size();
        const std::size_t value = skip_from(line, begin, " \t");
        const std::string_view word = line.substr(value, find_from(line, value, " \t") - value);
        if (each.separator == 0 || word.find(each.separator) != nowhere) {
            return begin;
        }
    }
    return nowhere;
}

// Where the value begins, if the name from `begin` to `end` is that of a secret and has one.
std::size_t value_by_name(std::string_view line, std::size_t begin, std::size_t end) {
    const std::string name = normal_name(line.substr(begin, end - begin));
    if (name == "identified" && normal_name(line.substr(end, 4)) == " by ") {
        return end + 3;
    }
    if (!names_a_secret(name) || (begin > 0 && line[begin - 1] == '/')) {
        return nowhere;
    }
    const std::size_t closed = skip_from(line, end, "\\\"']");
    const std::size_t next = skip_from(line, closed, " \t");
    if (next == line.size()) {
        return nowhere;
    }
    if (line[next] == '=' ||
        (next == closed && (line[next] == ':' || line[next] == '>' || line[next] == ','))) {
        return line[next] == ',' && closed == end ? nowhere : next + 1;
    }
    const bool takes_value =
        name.starts_with('-')
            ? !name.starts_with("--no-") && line[next] != '-'
            : is_one_of(name, {"password", "passwd", "passphrase", "requirepass", "bearer"});
    return takes_value && next > closed ? end : nowhere;
}

std::vector<secret_span> secrets_in_line(std::string_view line) {
    std::vector<secret_span> found;
    std::string_view program;
    for (std::size_t at = 0, url_end = 0; at < line.size();) {
        if (at >= url_end && line.substr(at).starts_with("://")) {
            url_end = find_from(line, at, " \t\"'");
            find_in_url(line.substr(at + 3, url_end - at - 3), at + 3, found);
        }
        const auto end = static_cast<std::size_t>(
            std::find_if_not(line.begin() + at, line.end(), is_name_character) - line.begin());
        if (end == at) {
            program = line[at] == ';' || line[at] == '|' || line[at] == '&' ? "" : program;
            ++at;
            continue;
        }
        const std::size_t value =
            std::min(password_by_option(program, line, at), value_by_name(line, at, end));
        if (value != nowhere && !is_substitution(line.substr(value))) {
            found.push_back({value});
            break;
        }
        const std::string_view name = line.substr(at, end - at);
        if (program.empty() && std::ranges::any_of(password_options, [name](const auto& each) {
                return name.starts_with(each.program);
            })) {
            program = name;
        }
        at = end;
    }
    return found;
}

// Follows the words, quotes and comments of a file, without judging its syntax.
class secret_finder {
public:
    explicit secret_finder(std::string_view text) : text_(text) {}

    std::vector<secret_span> in_statements() {
        while (at_ < text_.size()) {
            const char next = text_[at_];
            if (next == '#') {
                take_comment();
            } else if (next == ';' || next == '{' || next == '}') {
                keyword_ = {};
                ++at_;
            } else if (white_space.find(next) != nowhere) {
                keyword_ = next == '\n' ? "" : keyword_; // its semicolon may be missing
                ++at_;
            } else {
                take_word();
            }
        }
        return std::move(found_);
    }

    std::vector<secret_span> in_lines() {
        for (; at_ < text_.size(); ++at_) {
            const std::size_t begin = std::exchange(at_, find_from(text_, at_, "\n"));
            take_line(begin, at_);
        }
        return std::move(found_);
    }

private:
    void take_line(std::size_t begin, std::size_t end) {
        for (const secret_span& each : secrets_in_line(text_.substr(begin, end - begin))) {
            found_.push_back({begin + each.begin, each.end == nowhere ? end : begin + each.end});
        }
    }

    // A comment holds a secret for certain if it holds a statement, an assignment or a URL with
    // one.
    void take_comment() {
        const std::size_t begin = std::exchange(at_, find_from(text_, at_, "\r\n"));
        const std::string_view line = text_.substr(begin, at_ - begin);
        for (const secret_span& each : secrets_in_line(line)) {
            const bool is_prose = each.end == nowhere && line.substr(each.begin).starts_with(' ') &&
                                  line[each.begin - 1] != ':' && line[each.begin - 1] != '=';
            found_.push_back(
                {begin + each.begin, begin + std::min(each.end, line.size()), is_prose});
        }
        for (std::size_t at = 0; at < line.size(); ++at) {
            const std::string name =
                normal_name({line.begin() + at,
                             std::find_if_not(line.begin() + at, line.end(), is_name_character)});
            at += name.size();
            if (names_a_secret(name) || name == "login") {
                const std::size_t value = skip_from(line, at, " \t");
                const std::size_t end =
                    value < line.size() && line[value] == '"'
                        ? std::min(closing_quote(begin + value) + 1, at_) - begin
                        : find_from(line, value, " \t;");
                const bool is_statement = line.substr(end).starts_with(';');
                if (!is_statement || !is_harmless(line.substr(at, end - at))) {
                    found_.push_back({begin + at, at_, !is_statement});
                }
                return;
            }
        }
    }

    void take_word() {
        const bool is_quoted = text_[at_] == '"';
        const std::size_t begin = at_ + (is_quoted ? 1 : 0);
        const std::size_t end =
            is_quoted ? closing_quote(at_) : find_from(text_, at_, " \t\r\n\v\f{};#\"");
        const std::string_view word = text_.substr(begin, end - begin);
        at_ = end + (is_quoted && text_.substr(end).starts_with('"') ? 1 : 0);
        const bool is_name_of_object =
            is_one_of(keyword_, {"resource", "with", "apart", "after", "prefer", "exclude", "unit",
                                 "command", "ocf", "node", "device", "method", "on", "hosts"});
        keyword_ = keyword_.empty() ? word : keyword_;
        if (!is_name_of_object && std::ranges::all_of(word, is_name_character) &&
            names_a_secret(word)) {
            take_value(at_);
        } else if (is_quoted) {
            take_line(begin, end);
        } else {
            for (const secret_span& each : secrets_in_line(word)) {
                each.end == nowhere ? take_value(begin + each.begin)
                                    : found_.push_back({begin + each.begin, begin + each.end});
            }
        }
    }

    // A password that lacks its quotes may contain ; { } or #, so only a blank ends it for certain.
    void take_value(std::size_t begin) {
        for (; at_ < text_.size(); ++at_) {
            const char next = text_[at_];
            if (next == '"') {
                at_ = std::min(closing_quote(at_), text_.size() - 1);
            } else if (next == '#' && white_space.find(text_[at_ - 1]) != nowhere) {
                at_ = std::min(find_from(text_, at_, "\n"), text_.size() - 1);
            } else if (next == ';' || next == '{' || next == '}') {
                const std::size_t rest = skip_from(text_, at_, ";{}");
                if (rest == text_.size() || white_space.find(text_[rest]) != nowhere) {
                    break;
                }
                at_ = rest - 1;
            }
        }
        found_.push_back({begin, at_});
    }

    // The end of the line, if the quote is not closed.
    std::size_t closing_quote(std::size_t opening) const {
        std::size_t at = opening + 1;
        for (; at < text_.size() && text_[at] != '"' && text_[at] != '\n'; ++at) {
            at += text_[at] == '\\' && at + 1 < text_.size() && text_[at + 1] != '\n' ? 1 : 0;
        }
        return at;
    }

    const std::string_view text_;
    std::size_t at_ = 0;
    std::string_view keyword_; // the first word of the statement in this line
    std::vector<secret_span> found_;
};

masked_text masked(std::string_view text, std::vector<secret_span> spans) {
    std::ranges::stable_sort(spans, {}, &secret_span::begin);
    masked_text made;
    std::size_t done = 0;
    for (const secret_span& each : spans) {
        const std::string_view secret = text.substr(each.begin, each.end - each.begin);
        const std::size_t semicolon = secret.find("\";");
        if (is_harmless(secret) ||
            (each.is_remark && semicolon != nowhere && is_harmless(secret.substr(0, semicolon)))) {
            continue;
        }
        (each.is_remark ? made.remarks : made.secrets).emplace_back(secret);
        if (each.begin >= done) {
            made.text += text.substr(done, each.begin - done);
            made.text += white_space.find(secret.front()) != nowhere ? " ***" : "***";
            done = each.begin;
        }
        for (; done < each.end; ++done) {
            made.text += text[done] == '\n' ? "\n" : "";
        }
    }
    made.text += text.substr(done);
    return made;
}

} // namespace

bool names_a_secret(std::string_view name) {
    const std::string parts = "-" + normal_name(name) + "-";
    const auto has = [&parts](std::string_view each) { return parts.find(each) != nowhere; };
    const auto ends_with = [&parts](std::string_view each) { return parts.ends_with(each); };
    return std::ranges::any_of(word_list{"passw", "passphrase", "pass-", "pwd", "-pw-", "secret",
                                         "token", "community", "credential", "-key-", "apikey",
                                         "-auth-", "authorization", "-bearer-", "-kg-"},
                               has) &&
           std::ranges::none_of(word_list{"file-",        "-script-",   "-path-",   "-dir-",
                                          "-url-",        "-user-",     "-type-",   "-prot-",
                                          "-method-",     "-stdin-",    "bypass-",  "lifetime-",
                                          "timeout-",     "-ttl-",      "-age-",    "-expiry-",
                                          "-expiration-", "-interval-", "-length-", "-size-",
                                          "-seconds-"},
                                ends_with);
}

masked_text mask_secrets(std::string_view text) {
    return masked(text, secret_finder(text).in_statements());
}

masked_text mask_command(std::string_view text) {
    return masked(text, secret_finder(text).in_lines());
}

bool has_secret(std::string_view text) {
    return !mask_secrets(text).secrets.empty();
}

// The parsers quote what they have read, may shorten it, and may repeat it in the remedy.
std::string hide_secrets(std::string message, const std::vector<std::string>& secrets) {
    constexpr std::size_t compared_max = 8;
    for (std::size_t quote = message.find('\''); quote != nowhere;
         quote = message.find('\'', quote + 1)) {
        const std::size_t end = message.find('\'', quote + 1);
        if (end == nowhere) {
            break;
        }
        const std::string word = message.substr(quote + 1, end - quote - 1);
        const std::string start = word.substr(0, compared_max);
        const bool is_part = start.size() > 1 && !start.starts_with(' ') &&
                             std::ranges::any_of(secrets, [&start](const std::string& each) {
                                 return each.find(start) != nowhere;
                             });
        const std::string shown = is_part                 ? "***"
                                  : word.starts_with(' ') ? word
                                                          : mask_command(word).text;
        if (shown == word) {
            continue;
        }
        if (const std::size_t again = message.find("write: " + word, end); again != nowhere) {
            message.replace(message.find(' ', again) + 1, word.size(), shown);
        }
        message.replace(quote + 1, word.size(), shown);
    }
    return message;
}

error without_secrets(error about, std::string_view text) {
    const std::string both =
        hide_secrets(about.what + "\n" + about.remedy, mask_secrets(text).secrets);
    const std::size_t between = std::min(both.rfind('\n'), both.size());
    about.what = both.substr(0, between);
    about.remedy = both.substr(std::min(between + 1, both.size()));
    return about;
}

} // namespace lockstep::settings
