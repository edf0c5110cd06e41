#include "daemon/facts/outside_writes.hpp"

#include <nlohmann/json.hpp>

namespace lockstep::facts {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(start_time, ticks, pid)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(outside_write, owner, is_unit, writer, process, is_visible)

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
    return nlohmann::json(listed).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

bool outside_writes::note(const std::string& resource, const std::string& path,
                          const outside_write& write) {
    by_path& files = files_[resource];
    return (files.size() < files_max || files.contains(path)) &&
           files.insert_or_assign(path, write).second;
}

} // namespace lockstep::facts
