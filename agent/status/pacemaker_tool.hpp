// The commands for Pacemaker that remedies name, in the tool that a node has. Pure, except for
// installed_pacemaker_tool().
#pragma once

#include <cstdint>
#include <string>

namespace lockstep::status {

// `plain` stands for the programs that come with Pacemaker.
enum class pacemaker_tool : std::uint8_t { crmsh, pcs, plain };

// crmsh, if the node has both.
pacemaker_tool installed_pacemaker_tool();

struct pacemaker_commands {
    using text = const std::string&;
    pacemaker_tool tool = pacemaker_tool::crmsh;

    std::string status() const;
    std::string standby(text node) const;
    std::string stop_cluster() const;
    std::string join(text node) const;
    std::string set_property(text name, text value) const;
    std::string add_fence_device() const;

    // An empty `node` means any other one.
    std::string move(text clone, text node) const;
    std::string restart() const;
    std::string demote(text clone) const;
    std::string unmanage(text clone) const;
    std::string maintain(text clone) const;
    std::string stop_and_delete(text clone) const;
    std::string set_meta(text resource, text name, text value) const;
    // `operations`: as "op start timeout=240s interval=0 op ...".
    std::string set_operations(text primitive, text operations) const;
    std::string make_promotable(text clone, text primitive) const;

    std::string ban(text clone, text node) const;
    std::string colocate(text resource, text clone) const;
    std::string order(text resource, text clone) const;
    std::string delete_constraint(text id) const;

private:
    std::string choose(std::string crmsh, std::string pcs, std::string plain) const;
};

inline pacemaker_commands installed_pacemaker_commands() {
    return {installed_pacemaker_tool()};
}

} // namespace lockstep::status
