// The templates that most sources use, for a precompiled header. Nothing calls these functions:
// they make Clang instantiate the templates once, and not in each source.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "kernel/base/error.hpp"

namespace lockstep::precompiled {

template <class T>
void use_value(T& one, T& other) {
    T made{};
    T copy = std::as_const(one);
    made = std::as_const(other);
    one = std::move(made);
    other = T(std::move(copy));
}

template <class T>
bool use_vector(std::vector<T>& all, const T& one) {
    std::vector<T> more{one};
    use_value(all, more);
    all = {one};
    all.reserve(1);
    all.resize(1);
    all.push_back(one);
    all.push_back(T(all.at(0)));
    all.emplace_back(one);
    all.insert(all.end(), more.begin(), more.end());
    all.insert(all.end(), {one});
    all.erase(all.begin());
    all.pop_back();
    for (const T& each : std::as_const(more)) {
        all.front() = each;
    }
    return all == more || std::ranges::find(std::as_const(all), one) == all.cend();
}

template <class T>
bool use_set(std::set<T>& all, const T& one) {
    std::set<T> more{one};
    use_value(all, more);
    all.insert(one);
    all.insert(T(one));
    for (const T& each : more) {
        all.erase(each);
    }
    return all.contains(one);
}

template <class Key, class T>
bool use_map(std::map<Key, T>& all, const Key& key) {
    std::map<Key, T> more{{key, all[key]}};
    use_value(all, more);
    all[Key(key)] = std::as_const(all).at(key);
    for (const auto& each : std::as_const(more)) {
        all.erase(each.first);
    }
    return all.contains(key) || all.find(key) != all.end();
}

template <class T>
T use_optional(std::optional<T>& maybe, const T& one) {
    std::optional<T> other = one;
    use_value(maybe, other);
    maybe = std::nullopt;
    maybe = one;
    return maybe ? *maybe : other.value_or(one);
}

template <class T>
result<T> use_result(result<T>& made, const T& one) {
    result<T> other = one;
    if (!made) {
        return tl::unexpected(made.error());
    }
    return other ? result<T>(T(*std::as_const(other))) : result<T>(fail(""));
}

template <class T>
void use_containers(const T& one) {
    std::vector<T> list;
    std::set<T> set;
    std::optional<T> maybe;
    result<T> made;
    use_vector(list, one);
    use_set(set, one);
    use_optional(maybe, one);
    use_result(made, one);
}

inline result<> use_strings(std::string& text, std::string_view view, const std::string& other) {
    text = "" + other + "" + text + (other + "") + std::string(view) + std::string(1, ' ');
    text = "" + text.substr(1) + (text + other) + (other + std::to_string(text.find(other)));
    text.append(other).append(view).append("").insert(0, other).erase(1).replace(0, 1, "");
    text += ' ';
    text.resize(std::min(text.find(' '), std::max(text.rfind(' '), text.find_first_not_of(""))));
    if (text == "" || text == other || view == other || view == "" || text < other ||
        text.starts_with("") || text.ends_with(' ') || view.substr(view.find(' ')).ends_with("")) {
        return fail(fmt::format("{}", text), fmt::format("{}{}", other, text));
    }
    return {};
}

inline void use_templates(const std::string& text, std::map<std::string, std::string>& by_name,
                          std::vector<std::pair<std::string, std::string>>& pairs,
                          std::vector<std::byte>& bytes, std::function<void()>& call,
                          result<>& done, result<bool>& flag,
                          result<std::vector<std::string>>& words) {
    use_containers(text);
    use_containers(int{});
    use_containers(std::uint32_t{});
    use_containers(std::uint64_t{});
    use_map(by_name, text);
    use_vector(pairs, {});
    use_vector(bytes, {});
    use_value(call, call);
    use_value(done, done);
    use_result(flag, true);
    use_result(words, {});
    fmt::print("{}", fmt::join(*words, ""));
}

} // namespace lockstep::precompiled
