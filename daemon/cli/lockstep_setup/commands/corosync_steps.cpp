#include "daemon/cli/lockstep_setup/commands/corosync_steps.hpp"

#include <fmt/format.h>

#include "daemon/cli/lockstep_setup/actions/resource_actions.hpp"
#include "daemon/cli/lockstep_setup/version_text.hpp"

namespace lockstep::daemon {

result<std::vector<change::step>>
corosync_steps(const std::map<std::string, read_node::answer>& members, const std::string& text,
               const std::function<result<std::string>(const std::string&)>& edit) {
    const std::string path = setup_files().corosync;
    node_list nodes;
    put_files edited;
    put_files earlier;
    for (const auto& [node, its] : members) {
        const auto content = edit(its.corosync_conf.bytes);
        if (!content) {
            return fail(content.error().what, fmt::format("{} on {}", path, node));
        }
        nodes.push_back(node);
        edited.files[node] = {{path, {*content}, node_file::same_mode}};
        earlier.files[node] = {{path, its.corosync_conf, node_file::same_mode}};
    }
    const change::action reload = in_driver("Reload corosync", reload_corosync{});
    return std::vector<change::step>{
        {{}, reload},
        {on_nodes(nodes, text, edited),
         on_nodes(nodes, "Restore corosync.conf", earlier, change::if_offline::deferred)},
        {reload}};
}

std::string
corosync_difference(const std::string& before,
                    const std::function<result<std::string>(const std::string&)>& edit) {
    const std::string path = setup_files().corosync;
    return difference_text({{path, {.content = before}}},
                           {{path, {.content = edit(before).value_or(before)}}});
}

} // namespace lockstep::daemon
