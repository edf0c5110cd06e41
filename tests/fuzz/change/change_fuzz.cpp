// Any bytes as a journal, as a file to edit, as an invitation, and as the header of a message.
#include <cstdint>
#include <cstdlib>

#include "daemon/cli/change/transaction.hpp"
#include "daemon/cli/editing/corosync_edit.hpp"
#include "daemon/cli/editing/fencing_edit.hpp"
#include "daemon/cli/editing/outline.hpp"
#include "daemon/cli/editing/resource_edit.hpp"
#include "daemon/cli/editing/settings_merge.hpp"
#include "daemon/cli/invitation/message.hpp"
#include "daemon/cli/invitation/token.hpp"
#include "kernel/base/check.hpp"

static void require(bool holds) {
    if (!holds) {
        std::abort();
    }
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    using namespace lockstep;
    const std::string text(reinterpret_cast<const char*>(data), size);
    if (const auto it = change::decode_journal(text)) {
        require(change::decode_journal(change::encode(*it)) == *it);
        require(!it->is_open() || !it->progress_text().empty());
        (void)change::should_take_over(*it, "a", {"a"});
    }
    for (const std::string& each : {text, "resource r {" + text + "}"}) {
        if (const auto edited = editing::without_resource(each, "r")) {
            require(editing::parse_outline(*edited).has_value());
        }
        (void)editing::with_hosts(each, "r", {{"a", "0", {}, {}}});
        (void)editing::with_hosts(each, "r", {{"a", "0", {}, {config::volume{}}, true}});
        (void)editing::with_merged(each, "resource r { prefer a; }", {});
        (void)editing::with_merged("resource r { prefer a; }", each, {"a"});
        (void)editing::with_quorum(each, "r", true);
    }
    (void)editing::with_node(text, "a", 1, {"192.0.2.1"});
    (void)editing::with_device(text, "a", {});
    (void)editing::with_fencing(text, "a", "node a { agent fence_a; }");
    if (const auto statement = editing::fencing_statement("a", text)) {
        const auto parsed = editing::parse_outline(*statement);
        LOCKSTEP_CHECK(parsed && parsed->size() == 1);
    }
    if (const auto token = invitation::parse_token(text)) {
        require(invitation::parse_token(token->text()) == *token);
    }
    if (const auto header = invitation::decode_header(text)) {
        require(header->payload_bytes <= invitation::payload_bytes_max);
    }
    return 0;
}
