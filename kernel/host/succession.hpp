// The keeper's part in replacing an engine: it holds what must not be closed when that dies, starts
// the next one, and hands it over.
//
// The next one may be of a later version, and this keeper stays. So the variable below, the keys
// and texts of what is held, the keeper's messages and its operations only ever get more.
#pragma once

#include <chrono>
#include <map>
#include <string>
#include <vector>

#include "kernel/base/error.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::host {

// In the environment of a successor: the number of its socket to the keeper. First come `hold`
// messages there, then one without a key.
constexpr const char* keeper_socket_variable = "LOCKSTEP_KEEPER_SOCKET";
// What the keeper adds to that by itself.
constexpr const char* held_log = "log";
constexpr const char* held_claim = "claim";
// The engine ends because it was told to: that is no death.
constexpr const char* held_on_purpose = "on-purpose";
// The resource was renamed. The texts are its name, the path of the note and the successor's
// command; the descriptor is the claim. The keeper takes these for itself.
constexpr const char* held_new_name = "new-name";

struct held_item {
    std::vector<std::string> texts;
    std::vector<owned_fd> fds;
};
using held_items = std::map<std::string, held_item>;

struct successor_settings {
    std::vector<std::string> command; // empty: there is never one
    std::string note;                 // there is one only while this file exists
};

class succession {
public:
    explicit succession(successor_settings settings) : settings_(std::move(settings)) {}

    void hold(const std::string& key, held_item item) { held_[key] = std::move(item); }
    void let_go(const std::string& key) { held_.erase(key); }
    void let_go_of_all() { held_.clear(); }

    // Unless there is never a successor.
    void change(successor_settings settings) {
        if (!settings_.command.empty()) {
            settings_ = std::move(settings);
        }
    }

    bool is_wanted() const;
    bool is_on_purpose() const { return held_.contains(held_on_purpose); }
    // The socket to the new engine. Refused after too many that did not last.
    result<owned_fd> start_successor(int log, int claim);
    // There will be none: whoever waits for what is held gets errors.
    void give_up();

private:
    bool dies_too_often();
    result<> spawn(int socket) const;

    successor_settings settings_;
    held_items held_;
    std::chrono::steady_clock::time_point last_start_;
    unsigned deaths_in_a_row_ = 0;
};

// The successor's side; blocks until all has come.
result<held_items> receive_held_items(int socket);

} // namespace lockstep::host
