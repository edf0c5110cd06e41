#include "daemon/services/steps/step_check.hpp"

#include <unistd.h>

#include <algorithm>
#include <fstream>
#include <utility>

#include <fmt/format.h>

#include "daemon/base/process/printable.hpp"
#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/step_program.hpp"

namespace lockstep::services {

namespace {

constexpr std::chrono::seconds check_limit{30};

bool is_known_file_system(const std::string& type) {
    std::ifstream known("/proc/filesystems");
    for (std::string word; known >> word;) {
        if (word == type) {
            return true;
        }
    }
    return type == "auto" || type == "none" || type.find_first_of(",.") != std::string::npos ||
           ::access(("/sbin/mount." + type).c_str(), X_OK) == 0;
}

// Empty if the line begins with anything but a plain word, such as an assignment or a quotation.
std::string first_word(const std::string& line) {
    const std::string word = line.substr(0, line.find_first_of(" \t\n;"));
    const bool is_plain = std::ranges::all_of(word, [](unsigned char each) {
        return std::isalnum(each) != 0 || each == '/' || each == '.' || each == '_' || each == '-';
    });
    return is_plain ? word : "";
}

} // namespace

step_check::step_check(service_step step, std::span<const service_step> earlier)
    : step_(std::move(step)) {
    for (const service_step& each : earlier) {
        if (const auto* const mount = std::get_if<mount_step>(&each.what)) {
            mounted_.push_back(mount->directory);
        }
        follows_links_ |= std::holds_alternative<links_step>(each.what);
    }
}

bool step_check::names_replicated_path(std::string_view text) const {
    return std::ranges::any_of(mounted_, [text](const std::string& directory) {
        return text.find(directory) != text.npos;
    });
}

std::optional<daemon::program> step_check::program() const {
    daemon::program made;
    if (const auto* const mount = std::get_if<mount_step>(&step_.what);
        mount != nullptr && !is_known_file_system(mount->type)) {
        made.words = {"modprobe", "--dry-run", "--quiet", "fs-" + mount->type};
    } else if (const auto* const links = std::get_if<links_step>(&step_.what);
               links != nullptr && !names_replicated_path(links->file)) {
        made.words = {"drbdlinks", "-c", links->file, "list"};
    } else if (const auto* const unit = std::get_if<unit_step>(&step_.what)) {
        made.words = {"systemctl", "show", "--property=LoadState", "--", unit->unit};
    } else if (std::holds_alternative<agent_step>(step_.what) && !step_.address) {
        made = program_for(step_, verb::look, true);
        made.words.back() = "validate-all";
        made.environment.emplace_back("OCF_CHECK_LEVEL=0");
    } else if (const auto* const command = std::get_if<command_step>(&step_.what)) {
        if (const std::string word = first_word(command->start);
            !word.empty() && !names_replicated_path(word)) {
            made.words = {
                "/bin/sh", "-c",
                R"(found=$(command -v -- "$1") && case $found in /*) test -x "$found"; esac)",
                "check", word};
        }
    }
    made.limit = check_limit;
    return made.words.empty() ? std::nullopt : std::optional(std::move(made));
}

bool step_check::may_need_data(const program_slot::program_end& end) const {
    const std::string said = end.how.complaint + end.printed;
    // These are the words of check_binary in the agents' shell library.
    if (said.find("couldn't find command") != std::string::npos) {
        return names_replicated_path(said);
    }
    return follows_links_ || names_replicated_path(said) ||
           std::ranges::any_of(
               std::get<agent_step>(step_.what).parameters,
               [this](const auto& each) { return names_replicated_path(each.second); });
}

bool step_check::is_undecided(const program_slot::program_end& end) {
    return end.printed.starts_with("lockstep-unknown:");
}

std::string step_check::obstacle(const std::optional<program_slot::program_end>& end) const {
    if (step_.address) {
        if (const result<> usable = check_owner(*step_.address).and_then([this] {
                return check_interface(*step_.address);
            });
            !usable) {
            return usable.error().what;
        }
        const std::string agent = program_for(step_, verb::start, false).words.front();
        return ::access(agent.c_str(), X_OK) == 0 ? "" : "there is no agent " + agent;
    }
    if (!end) {
        return {};
    }
    if (end->how.too_late) {
        return fmt::format("its check has not ended within {} s", check_limit.count());
    }
    if (constexpr std::string_view mark = "lockstep-lacks:"; end->printed.starts_with(mark)) {
        return daemon::printable_line(daemon::cut_at_word(
            end->printed.substr(mark.size(), end->printed.find('\n') - mark.size()), 300));
    }
    const bool has_passed = end->how.exit_code == 0;
    if (const auto* const mount = std::get_if<mount_step>(&step_.what)) {
        return has_passed ? "" : "the kernel lacks the file system " + mount->type;
    }
    if (const auto* const command = std::get_if<command_step>(&step_.what)) {
        return has_passed ? "" : "there is no program " + first_word(command->start);
    }
    if (std::holds_alternative<unit_step>(step_.what) && has_passed) {
        constexpr std::string_view key = "LoadState=";
        const std::size_t at = end->printed.find(key);
        const std::string state =
            at == std::string::npos
                ? "loaded"
                : end->printed.substr(at + key.size(),
                                      end->printed.find('\n', at) - at - key.size());
        return state == "loaded" ? "" : "systemd calls it " + daemon::printable_line(state);
    }
    constexpr int unimplemented = 3;
    if (std::holds_alternative<agent_step>(step_.what) && end->how.exit_code &&
        (end->how.exit_code == unimplemented || may_need_data(*end))) {
        return {};
    }
    return daemon::printable_line(end_of(step_, verb::start, *end).reason);
}

} // namespace lockstep::services
