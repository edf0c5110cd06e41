#include "daemon/services/facts/outside_writes.hpp"

#include <utility>

#include <nlohmann/json.hpp>

namespace lockstep::facts {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(start_time, ticks, pid)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(outside_write, owner, is_unit, writer, process, is_visible,
                                   is_confirmed)

bool was_restarted(const outside_write& write, const std::map<std::string, start_time>& oldest) {
    const auto found = oldest.find(write.owner);
    return found != oldest.end() ? found->second > write.writer : !write.is_unit;
}

outside_writes::outside_writes(std::string_view stored) {
    try {
        nlohmann::json::parse(stored).get_to(files_);
    } catch (const nlohmann::json::exception&) {
        files_.clear();
    }
}

std::string outside_writes::text() const {
    auto listed = files_;
    std::erase_if(listed, [](const auto& each) { return each.second.empty(); });
    return listed.empty() ? ""
                          : nlohmann::json(listed).dump(-1, ' ', false,
                                                        nlohmann::json::error_handler_t::replace);
}

bool outside_writes::note(const std::string& resource, const std::string& path,
                          const outside_write& write) {
    by_path& files = files_[resource];
    const auto known = files.find(path);
    if (known == files.end()) {
        return files.size() < files_max && files.emplace(path, write).second;
    }
    // Of a file that is not visible the latest writer counts, because its restart ends the entry.
    if (known->second.is_confirmed && (known->second.is_visible || !write.is_confirmed)) {
        return false;
    }
    return !std::exchange(known->second, write).is_confirmed && write.is_confirmed;
}

} // namespace lockstep::facts
