#include "daemon/services/rehearsal/record.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <sstream>

#include "daemon/config/secrets.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::rehearsal {

namespace {

std::string directory_in(const std::string& state_directory) {
    return state_directory + "/rehearsals";
}

std::string file_of(const std::string& state_directory, const std::string& resource) {
    return directory_in(state_directory) + "/" + resource + ".json";
}

// Lower is likelier. A server may log harmless warnings before the cause.
std::size_t rank_as_cause(std::string line) {
    constexpr std::array words = {"error while loading",
                                  "denied",
                                  "no such file",
                                  "invalid",
                                  "fatal",
                                  "error",
                                  "must not",
                                  "cannot",
                                  "can't",
                                  "could not"};
    std::ranges::transform(line, line.begin(), [](unsigned char each) {
        return static_cast<char>(std::tolower(each));
    });
    const auto* const found = std::ranges::find_if(
        words, [&line](const char* each) { return line.find(each) != line.npos; });
    // A script announces the server's own lines by one that ends with a colon.
    const bool is_heading = line.find_last_not_of(": ") + 1 != line.size();
    // systemd says this of any forking server that has not started.
    const bool is_consequence = line.find("can't open pid file") != line.npos;
    return found == words.end() || is_heading || is_consequence
               ? std::string::npos
               : static_cast<std::size_t>(found - words.begin());
}

records without_passwords(records all) {
    for (auto& [name, its] : all) {
        for (std::string* const each : {&its.last.problem, &its.last.log, &its.obstacle}) {
            *each = settings::mask_command(*each).text;
        }
    }
    return all;
}

} // namespace

std::string outcome::cause() const {
    constexpr std::size_t line_bytes_max = 300;
    std::istringstream lines(log);
    std::string likeliest;
    for (std::string line; std::getline(lines, line);) {
        likeliest = rank_as_cause(line) < rank_as_cause(likeliest) ? line : likeliest;
    }
    return likeliest.empty() ? problem
                             : problem + "; its log says: " + likeliest.substr(0, line_bytes_max);
}

bool record::is_due(std::chrono::seconds interval, std::int64_t now_s) const {
    const auto pause = last.has_passed() && obstacle.empty()
                           ? interval
                           : std::min<std::chrono::seconds>(interval, std::chrono::hours(1));
    const std::int64_t then_s = attempt_ms / 1000;
    return now_s >= then_s + pause.count() || now_s < then_s; // the clock may have been set back
}

std::string encode(const records& all) {
    return nlohmann::json(all).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

result<records> decode_records(std::string_view text) try {
    const auto is_shallow = [](int depth, auto /*event*/, const nlohmann::json& /*parsed*/) {
        return depth < 8;
    };
    return text.size() <= records_bytes_max
               ? result<records>(
                     without_passwords(nlohmann::json::parse(text, is_shallow).get<records>()))
               : fail("the results of rehearsals take more than 16 MiB");
} catch (const nlohmann::json::exception&) {
    return fail("these are no results of rehearsals");
}

records load_records(const std::string& state_directory) {
    records all;
    std::error_code ignored; // a node that has never rehearsed has no such directory
    for (const auto& each :
         std::filesystem::directory_iterator(directory_in(state_directory), ignored)) {
        if (const std::string name = each.path().stem(); each.path().extension() == ".json") {
            const auto read = read_file_unchanged(each.path()).and_then(decode_records);
            all[name] = read && read->contains(name)
                            ? read->at(name)
                            : record{.obstacle = each.path().string() + " is damaged"};
        }
    }
    return all;
}

result<> save_record(const std::string& state_directory, const std::string& resource,
                     const record& what) {
    std::error_code ignored; // the writes then fail, and name the path
    std::filesystem::create_directory(directory_in(state_directory), ignored);
    std::filesystem::create_directories(run_directory, ignored);
    return replace_file(file_of(state_directory, resource), encode({{resource, what}}))
        .and_then([] { return replace_file(change_mark, {}, {.is_durable = false}); });
}

void remove_record(const std::string& state_directory, const std::string& resource) {
    std::error_code ignored;
    std::filesystem::remove(file_of(state_directory, resource), ignored);
}

} // namespace lockstep::rehearsal
