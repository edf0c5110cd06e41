// Any text as lockstep.conf: it is read or refused, and what is refused is named with its place.
// The masking of its secrets keeps its lines.
#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "daemon/config/document.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/text_file.hpp"

using namespace lockstep::settings;

namespace {

void check(const std::vector<statement>& all, int depth) {
    for (const statement& each : all) {
        const bool fits = !each.words.empty() && each.spellings.size() == each.words.size() &&
                          depth <= depth_max && (each.has_block || each.block.empty());
        if (!fits) {
            std::abort();
        }
        check(each.block, depth + 1);
    }
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    const std::string_view text(reinterpret_cast<const char*>(data), size);
    for (const masked_text& each : {mask_secrets(text), mask_command(text)}) {
        hide_secrets(std::string(text), each.secrets);
        if (std::ranges::count(each.text, '\n') != std::ranges::count(text, '\n')) {
            std::abort();
        }
    }
    const auto read = parse_document(text, "f");
    if (read) {
        check(*read, 0);
    } else if (read.error().where.empty() && lockstep::plain_text(std::string(text), "f")) {
        std::abort();
    }
    return 0;
}
