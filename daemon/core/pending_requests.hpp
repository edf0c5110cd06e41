// The requests that are answered once their effect is seen. It repeats their proposals until then.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "daemon/resource/local_resources.hpp"

namespace lockstep::daemon {

class pending_requests {
public:
    using condition = std::function<bool()>;
    using reason = std::function<std::string()>; // why it will not be done; empty: it still may

    explicit pending_requests(node_situation& node) : node_(node) {}

    void wait_for(client_number who, condition done, reason refusal = {});
    // `propose` is called upon each version of the record. `resource` is empty for the cluster's.
    void change_record(client_number who, const std::string& resource, condition done,
                       std::function<void()> propose, reason refusal = {});
    // The same for several records.
    void change_records(client_number who,
                        const std::map<std::string, std::function<void()>>& proposals,
                        condition done, reason refusal);
    // The committed record. Null: there is none, and the request was refused for that.
    const arbiter::resource_record* record_for(client_number who, const std::string& resource);
    // After any change.
    void look();
    void left(client_number who);
    bool empty() const { return waiting_.empty(); }

private:
    struct proposal {
        std::string resource;
        std::function<void()> propose;
        std::optional<arbiter::version> upon{}; // the version of the last proposal
    };
    struct waiting_change {
        client_number who = 0;
        condition done;
        std::vector<proposal> proposals;
        reason refusal{};
    };

    void propose_again(proposal& change);

    node_situation& node_;
    std::vector<waiting_change> waiting_;
};

} // namespace lockstep::daemon
