// A recipe says how a service becomes a resource of the cluster. It has the syntax of
// lockstep.conf, and lockstep-recipe(5) describes its statements. No I/O.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "daemon/config/service_settings.hpp"

namespace lockstep::recipe {

constexpr std::size_t recipe_bytes_max = std::size_t{64} << 10U;

using values = std::map<std::string, std::string, std::less<>>;

struct file_access {
    unsigned mode = 0644;
    std::string group{}; // empty: root's
};

// Shell commands for a server that no unit runs yet, such as a container.
struct hand_over {
    std::string stop;
    std::string resume; // after a failed `add`
    std::string finish; // after a successful one
};

struct recipe {
    std::vector<std::string> disabled; // units
    std::vector<std::string> links;
    values link_places;                        // FILE:LINE, by link
    std::map<std::string, std::string> files;  // for each node with a disk, by path
    std::map<std::string, file_access> access; // of those files for which it is not the default
    std::vector<std::string> initializers;     // shell commands, run with the links in place
    std::vector<hand_over> hand_overs;
    std::vector<services::service_step> steps;
    services::service_declarations declared;
    std::string services_text; // the block `services` as it was written

    // Invariant: the first step is a mount.
    const services::mount_step& mount() const;
};

struct variable {
    std::string name;
    std::string command; // for the shell; it prints the value
    std::string where;
};

// What must be known before the placeholders can be filled in.
struct requirements {
    std::vector<std::string> packages; // and the other needs; see needs.hpp
    std::vector<variable> variables;   // a command may use the earlier ones
};

result<requirements> parse_requirements(std::string_view text, const std::string& file);

// A value must be a plain word, because it becomes part of shell commands.
bool is_plain(std::string_view word);
constexpr std::string_view plain_characters = "letters, digits and . _ - + : / @";

// Replaces each @name@; @at@ stands for @. An unknown name is an error, except in a comment.
result<std::string> fill_in(std::string_view text, const std::string& file, const values& known);
// The same for a text without comments.
result<std::string> fill_in_command(std::string_view text, const std::string& where,
                                    const values& known);

// `text` has no placeholders any more.
result<recipe> parse_recipe(std::string_view text, const std::string& file,
                            const std::string& resource);

} // namespace lockstep::recipe
