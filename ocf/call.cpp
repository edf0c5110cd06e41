#include "ocf/call.hpp"

#include <algorithm>
#include <charconv>
#include <sstream>
#include <string_view>

#include <fmt/format.h>

namespace lockstep::ocf {

namespace {

// A name of OCF 1.1, or the older one.
const char* value_of(const environment& from, const char* name, const char* older_name) {
    const char* const value = from(name);
    return value != nullptr ? value : from(older_name);
}

std::optional<int> number_of(const char* text) {
    if (text == nullptr) {
        return std::nullopt;
    }
    const std::string_view digits(text);
    int number = 0;
    const auto [rest, failed] =
        std::from_chars(digits.data(), digits.data() + digits.size(), number);
    const bool whole = failed == std::errc{} && rest == digits.data() + digits.size();
    return whole && number >= 0 ? std::optional(number) : std::nullopt;
}

bool is_true(std::string_view text) {
    constexpr std::array words{"yes", "true", "1", "YES", "TRUE", "True", "ja", "on", "ON"};
    return std::ranges::find(words, text) != words.end();
}

node_names names_of(const char* text) {
    std::istringstream words(text == nullptr ? "" : text);
    node_names names;
    for (std::string name; words >> name;) {
        names.insert(name);
    }
    return names;
}

class parameter_reader {
public:
    explicit parameter_reader(const environment& from) : from_(from) {}

    std::string text(std::string_view name) const {
        const char* const given = from_(fmt::format("OCF_RESKEY_{}", name).c_str());
        return given != nullptr && *given != '\0' ? given : std::string(initial(name));
    }
    bool flag(std::string_view name) const { return is_true(text(name)); }

    // An empty text is meant: it does not wait.
    std::chrono::seconds wait(std::string_view name) const {
        const char* const given = from_(fmt::format("OCF_RESKEY_{}", name).c_str());
        const std::string value = given != nullptr ? given : std::string(initial(name));
        return std::chrono::seconds(number_of(value.c_str()).value_or(0));
    }

    static std::string_view initial(std::string_view name) {
        return std::ranges::find(all_parameters(), name, &parameter::name)->initial;
    }

private:
    const environment& from_;
};

std::optional<std::array<int, 4>> scores_of(const std::string& text) {
    std::istringstream words(text);
    std::array<int, 4> scores{};
    std::string word;
    for (int& each : scores) {
        if (!(words >> word)) {
            return std::nullopt;
        }
        const auto number = number_of(word.c_str());
        if (!number) {
            return std::nullopt;
        }
        each = *number;
    }
    const bool is_whole = !(words >> word) && std::ranges::is_sorted(scores);
    return is_whole ? std::optional(scores) : std::nullopt;
}

parameters read_parameters(const environment& from, std::vector<std::string>& remarks) {
    const parameter_reader read(from);
    parameters all;
    all.resource = read.text("drbd_resource");
    all.config_file = read.text("drbdconf");
    const std::string scores = read.text("adjust_master_score");
    const std::string usual(parameter_reader::initial("adjust_master_score"));
    const auto given = scores_of(scores);
    if (!given) {
        remarks.push_back(fmt::format("adjust_master_score '{}' is invalid: it needs four numbers "
                                      "in ascending order; using '{}'",
                                      scores, usual));
    }
    all.scores = given ? *given : scores_of(usual).value();
    all.stop_outdates = read.flag("stop_outdates_secondary");
    all.ignore_missing_notifications = read.flag("ignore_missing_notifications");
    all.wait_for_peer = read.wait("wfc_timeout");
    const std::string beside = read.text("remove_master_score_if_peer_primary");
    all.score_beside_primary = beside == "unexpected" ? beside_primary::no_score_if_unexpected
                               : is_true(beside)      ? beside_primary::no_score
                                                      : beside_primary::as_ever;
    all.promote_once_beside_primary = read.flag("fail_promote_early_if_peer_primary");
    all.unfence_if_all_up_to_date = read.flag("unfence_if_all_uptodate");
    all.unfence_arguments = read.text("unfence_extra_args");
    all.version_from = read.text("require_drbd_module_version_ge");
    all.version_below = read.text("require_drbd_module_version_lt");
    all.connect_only_after_promote = read.flag("connect_only_after_promote");
    return all;
}

clone_facts read_clone(const environment& from) {
    constexpr const char* started = "OCF_RESKEY_CRM_meta_notify_start_uname";
    clone_facts clone;
    clone.clone_max = number_of(from("OCF_RESKEY_CRM_meta_clone_max"));
    clone.clone_node_max = number_of(from("OCF_RESKEY_CRM_meta_clone_node_max"));
    clone.promoted_max = number_of(
        value_of(from, "OCF_RESKEY_CRM_meta_promoted_max", "OCF_RESKEY_CRM_meta_master_max"));
    clone.promoted_node_max = number_of(value_of(from, "OCF_RESKEY_CRM_meta_promoted_node_max",
                                                 "OCF_RESKEY_CRM_meta_master_node_max"));
    const char* const notify = from("OCF_RESKEY_CRM_meta_notify");
    if (notify != nullptr || from(started) != nullptr) {
        clone.notifies = from(started) != nullptr || is_true(notify);
    }
    return clone;
}

notification read_notification(const environment& from) {
    const auto text = [&](const char* name) {
        const char* const value = from(name);
        return std::string(value == nullptr ? "" : value);
    };
    notification news;
    news.is_post = text("OCF_RESKEY_CRM_meta_notify_type") == "post";
    news.operation = text("OCF_RESKEY_CRM_meta_notify_operation");
    news.starting = names_of(from("OCF_RESKEY_CRM_meta_notify_start_uname"));
    news.stopping = names_of(from("OCF_RESKEY_CRM_meta_notify_stop_uname"));
    news.promoting = names_of(from("OCF_RESKEY_CRM_meta_notify_promote_uname"));
    news.demoting = names_of(from("OCF_RESKEY_CRM_meta_notify_demote_uname"));
    news.promoted = names_of(value_of(from, "OCF_RESKEY_CRM_meta_notify_promoted_uname",
                                      "OCF_RESKEY_CRM_meta_notify_master_uname"));
    news.unpromoted = names_of(value_of(from, "OCF_RESKEY_CRM_meta_notify_unpromoted_uname",
                                        "OCF_RESKEY_CRM_meta_notify_slave_uname"));
    return news;
}

} // namespace

result<call> read_call(int argc, const char* const* argv, const environment& from,
                       const std::string& node) {
    // More words than the action are none of the agent's business, says OCF.
    if (argc < 2) {
        return fail("one action is needed", {}, usage(), code_arguments);
    }
    const action_entry* const entry = find_action(argv[1]);
    if (entry == nullptr) {
        return fail(fmt::format("there is no action '{}'", argv[1]), {}, usage(),
                    code_unimplemented);
    }
    call made;
    made.what = entry->what;
    made.limit =
        std::chrono::milliseconds(number_of(from("OCF_RESKEY_CRM_meta_timeout")).value_or(0));
    if (made.limit.count() == 0) {
        made.limit = entry->limit;
    }
    made.is_probe = made.what == action::monitor &&
                    number_of(from("OCF_RESKEY_CRM_meta_interval")).value_or(0) == 0;
    made.by_pacemaker = from("OCF_RESKEY_crm_feature_set") != nullptr;
    if (const char* const managed = from("OCF_RESKEY_CRM_meta_is_managed")) {
        made.is_managed = is_true(managed);
    }
    if (const char* instance = from("OCF_RESOURCE_INSTANCE")) {
        made.instance = instance;
    }
    made.node = node;
    made.clone = read_clone(from);
    made.news = read_notification(from);
    made.with = read_parameters(from, made.remarks);
    return made;
}

} // namespace lockstep::ocf
