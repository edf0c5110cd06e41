#include "daemon/cli/cman/rings.hpp"

#include <array>
#include <charconv>
#include <optional>

#include <fmt/format.h>

#include "daemon/base/xml/xml.hpp"

namespace lockstep::cman {

namespace {

using xml::attribute;
using xml::elements;
using xml::place_of;

// Those that mean today what they meant then.
constexpr std::array<const char*, 12> kept = {"token",
                                              "token_retransmits_before_loss_const",
                                              "consensus",
                                              "join",
                                              "send_join",
                                              "merge",
                                              "downcheck",
                                              "fail_recv_const",
                                              "seqno_unchanged_const",
                                              "window_size",
                                              "max_messages",
                                              "miss_count_const"};

// Where nothing is said: corosync.conf(5).
constexpr std::uint32_t default_token_ms = 3000;
constexpr std::uint32_t default_token_coefficient_ms = 650;
constexpr std::uint32_t default_retransmits = 4;
constexpr std::uint32_t retransmit_ms_min = 30;

class ring_reader {
public:
    explicit ring_reader(const std::string& file) : file_(file) {}

    result<ring_settings> read(const xmlNode* root) {
        for (const xmlNode* totem : elements(root, "totem")) {
            made_.where = place_of(totem, file_);
            made_.uses_all_links = attribute(totem, "rrp_mode") == "active";
            made_.key_file = attribute(totem, "keyfile").value_or("");
            for (const char* name : kept) {
                take(totem, name);
            }
        }
        for (const xmlNode* cman : elements(root, "cman")) {
            if (const auto key = attribute(cman, "keyfile")) {
                made_.key_file = *key;
            }
        }
        for (const xmlNode* list : elements(root, "clusternodes")) {
            for (const xmlNode* node : elements(list, "clusternode")) {
                for (const xmlNode* other : elements(node, "altname")) {
                    made_.second_names.emplace(attribute(node, "name").value_or(""),
                                               attribute(other, "name").value_or(""));
                }
            }
        }
        return wrong_ ? result<ring_settings>(tl::unexpected(*wrong_)) : std::move(made_);
    }

private:
    void take(const xmlNode* of, const char* name) {
        const auto text = attribute(of, name);
        if (!text) {
            return;
        }
        std::uint32_t read = 0;
        const char* const end = text->data() + text->size();
        const auto [at, code] = std::from_chars(text->data(), end, read);
        if (code != std::errc() || at != end) {
            wrong_ = error{
                fmt::format("{} is a number, not '{}'", name, *text), place_of(of, file_), {}};
        }
        made_.times[name] = read;
    }

    const std::string& file_;
    ring_settings made_;
    std::optional<error> wrong_;
};

class totem_writer {
public:
    totem_writer(const ring_settings& rings, std::size_t nodes, std::vector<std::string>& notes)
        : its_(rings), times_(rings.times), nodes_(nodes), notes_(notes) {}

    std::string write() {
        const std::uint64_t retransmits =
            value_of("token_retransmits_before_loss_const", default_retransmits);
        if (value_of("token", default_token_ms) * 10 < retransmit_ms_min * (10 * retransmits + 2)) {
            leave_out("token", "it is too short for corosync to repeat a lost one");
            leave_out("token_retransmits_before_loss_const", "it goes with token");
        }
        const std::uint64_t more = nodes_ > 2 ? nodes_ - 2 : 0;
        const std::uint64_t least =
            (value_of("token", default_token_ms) + more * default_token_coefficient_ms) * 12 / 10;
        if (value_of("consensus", UINT32_MAX) < least) {
            leave_out("consensus", fmt::format("corosync wants at least {}, and takes that where "
                                               "nothing is said",
                                               least));
        }
        if (value_of("join", 0) > value_of("consensus", static_cast<std::uint32_t>(least))) {
            leave_out("join", "it has to be shorter than consensus");
        }
        std::string text;
        for (const auto& [name, value] : times_) {
            text += fmt::format("    {}: {}\n", name, value);
        }
        return text;
    }

private:
    std::uint64_t value_of(const char* name, std::uint32_t otherwise) const {
        const auto found = times_.find(name);
        return found != times_.end() ? found->second : otherwise;
    }

    void leave_out(const char* name, const std::string& why) {
        if (const auto found = times_.find(name); found != times_.end()) {
            notes_.push_back(fmt::format("{}: totem's {}=\"{}\" is left out: {}", its_.where, name,
                                         found->second, why));
            times_.erase(found);
        }
    }

    const ring_settings& its_;
    std::map<std::string, std::uint32_t> times_;
    const std::size_t nodes_;
    std::vector<std::string>& notes_;
};

} // namespace

result<ring_settings> parse_rings(std::string_view text, const std::string& file) {
    const auto document = xml::parse(text, file);
    if (!document) {
        return tl::unexpected(document.error());
    }
    return ring_reader(file).read(xmlDocGetRootElement(document->get()));
}

std::string totem_text(const ring_settings& rings, std::size_t nodes,
                       std::vector<std::string>& notes) {
    return totem_writer(rings, nodes, notes).write();
}

} // namespace lockstep::cman
