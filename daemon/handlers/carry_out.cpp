#include "daemon/handlers/carry_out.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "daemon/base/process/shell.hpp"
#include "daemon/config/secrets.hpp"

namespace lockstep::handlers {

namespace {

// People are told before a reset, but it does not wait for a mail system that hangs.
constexpr std::chrono::seconds last_words{10};

class performance {
public:
    performance(const plan& what, const occasion& at, node_ports& node)
        : plan_(what), at_(at), node_(node) {}

    int all() {
        const bool allowed = std::ranges::all_of(
            plan_.require, [this](const std::string& each) { return is_fulfilled(each); });
        bool good = allowed;
        if (allowed && !steps(plan_.then)) {
            good = steps(plan_.otherwise);
        }
        tell();
        if (reset_) {
            node_.log(true, node_.reset(*reset_).text());
            good = false;
        }
        return allowed && (good || can_refuse(at_.what)) ? 0 : 1;
    }

private:
    // Commands and their errors are quoted in the log and in mails.
    static std::string shown(const std::string& command) {
        return settings::mask_command(command).text;
    }

    daemon::child_end run(daemon::program what) {
        what.limit = reset_ ? std::min(plan_.limit, last_words) : plan_.limit;
        what.environment.push_back(fmt::format("LOCKSTEP_HANDLER={}", entry_of(at_.what).name));
        daemon::child_end end = node_.run(what);
        end.complaint = shown(end.complaint);
        return end;
    }

    bool is_fulfilled(const std::string& command) {
        const daemon::child_end end = run(daemon::shell_program(command));
        if (end.exit_code != 0) {
            done_.push_back(
                fmt::format("refused, for '{}' failed: {}", shown(command), end.text()));
        }
        return end.exit_code == 0;
    }

    bool steps(const std::vector<step>& all) {
        return std::ranges::all_of(all, [this](const step& each) { return take(each); });
    }

    bool take(const step& what) {
        std::string trouble;
        // After these two handlers the node's data are discarded, so a sync would save nothing.
        if (what.what == action::demote && at_.what != handler::pri_lost &&
            at_.what != handler::pri_lost_after_sb) {
            run({{"/usr/lib/drbd/scripts/drbd-service-shim.sh", "sync", at_.resource}, {}, {}});
        }
        switch (what.what) {
        case action::nothing:
            return true;
        case action::look:
            if (const auto looked = node_.look(at_.resource, plan_.limit); !looked) {
                trouble = looked.error().text();
            }
            break;
        case action::fence_self:
            node_.log(true, notice_of(at_, {std::string(sentence_of(what.what))}).line);
            trouble = node_.reset(reset_kind::boot_again).text();
            break;
        case action::reboot:
        case action::power_off:
            reset_ = what.what == action::reboot ? reset_kind::boot_again : reset_kind::stay_off;
            break;
        default:
            if (const auto end =
                    run(what.what == action::run ? daemon::shell_program(what.command)
                                                 : daemon::program{command_of(what, at_), {}, {}});
                end.exit_code != 0) {
                trouble = end.text();
            }
        }
        const std::string name = what.command.empty()
                                     ? std::string(sentence_of(what.what))
                                     : fmt::format("'{}' was run", shown(what.command));
        done_.push_back(trouble.empty() ? name
                                        : fmt::format("{} failed: {}",
                                                      what.command.empty() ? word_of(what.what)
                                                                           : shown(what.command),
                                                      trouble));
        return trouble.empty();
    }

    void tell() {
        const notice what = notice_of(at_, done_);
        node_.log(entry_of(at_.what).alarming, what.line);
        for (const addressee& each : plan_.notify) {
            const auto end = run(delivery_of(what, each));
            if (end.exit_code != 0) {
                node_.log(true, fmt::format("{} was not told: {}", shown(each.to), end.text()));
            }
        }
    }

    const plan& plan_;
    const occasion& at_;
    node_ports& node_;
    std::vector<std::string> done_;
    std::optional<reset_kind> reset_; // when everybody has been told
};

} // namespace

int carry_out(const plan& what, const occasion& at, node_ports& node) {
    return performance(what, at, node).all();
}

} // namespace lockstep::handlers
