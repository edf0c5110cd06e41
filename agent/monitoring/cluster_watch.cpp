#include "agent/monitoring/cluster_watch.hpp"

#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "daemon/control/client.hpp"

namespace lockstep::monitoring {

constexpr std::chrono::seconds patience{2};

class cluster_watch::conversation {
public:
    std::optional<daemon::cluster_status> status() {
        auto said = ask();
        if (!said) { // there was none yet, or that one has ended
            client_ = daemon::control_client::connect();
            said = ask();
        }
        if (!said) {
            client_ = tl::unexpected(said.error());
            return std::nullopt;
        }
        if (said->text != text_) {
            text_ = std::move(said->text);
            auto read = daemon::parse_cluster_status(text_);
            status_ = read ? std::optional(std::move(*read)) : std::nullopt;
        }
        return status_;
    }

private:
    result<daemon::answer> ask() {
        return client_.and_then([](daemon::control_client& it) { return it.ask({}, patience); });
    }

    result<daemon::control_client> client_ = fail("not connected");
    std::string text_;
    std::optional<daemon::cluster_status> status_; // read from that
};

cluster_watch::cluster_watch() : with_(std::make_shared<conversation>()) {}

void cluster_watch::ask() {
    if (asked_.valid() && asked_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
        return;
    }
    std::packaged_task task([with = with_] { return with->status(); });
    asked_ = task.get_future();
    std::thread(std::move(task)).detach();
}

std::optional<daemon::cluster_status> cluster_watch::answer() {
    return asked_.wait_for(patience) == std::future_status::ready ? asked_.get() : std::nullopt;
}

} // namespace lockstep::monitoring
