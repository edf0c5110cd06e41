#include "simulation/cluster/engine_events.hpp"

#include <deque>
#include <string_view>
#include <unordered_map>

#include <fmt/format.h>

#include "kernel/control/binding/resource_target.hpp"

namespace lockstep::simulation {

namespace {

// As the daemon's event stream: one step of an engine is several lines.
constexpr instant tell_after = 4 * millisecond;

// Histories print the same lines again and again.
const result<status::event_line>& parsed(std::string_view line) {
    static std::deque<std::string> lines;
    static std::unordered_map<std::string_view, result<status::event_line>> known;
    auto found = known.find(line);
    if (found == known.end()) {
        found = known.emplace(lines.emplace_back(line), status::parse_event_line(line)).first;
    }
    return found->second;
}

} // namespace

control::snapshot engine_events::look() const {
    const replica::resource_status status = engine().status();
    control::snapshot seen = control::to_snapshot(status, {});
    for (unsigned other = 0; other < world_.size(); ++other) {
        const auto known = other != side_ ? world_.find_peer(side_, other) : std::nullopt;
        if (known) {
            seen.connections.push_back(control::to_connection(status, *known));
        }
        if (known && status.is_mesh) {
            seen.connections.back().set_peer({other, fmt::format("n{}", other), {}, {}, {}});
            seen.numbered = control::numbered_node{side_, {}};
        }
    }
    return seen;
}

// --- the engine and drbdsetup ---

void engine_events::listen() {
    listener_ = ++listeners_;
    view_ = {};
    view_.begin();
    text_.forget();
    unread_.clear();
    paused_ = false;
    tell_due_ = false;
    std::string lines;
    if (engine().alive()) {
        const control::snapshot now = look();
        for (const control::event& each : control::with_disk_call(
                 control::describe(now, 0, control::with_statistics::no), disk_call_)) {
            lines += text_.line(each);
        }
        changes_.start(now);
    }
    print(lines + text_.line({}));
}

void engine_events::listen_no_more() {
    listener_ = 0;
}

void engine_events::engine_changed() {
    bool differs = seen_.empty() || world_.size() > 2; // a pair's state shows every change
    seen_.resize(engine().settings().volumes);
    for (volume_number number = 0; number < seen_.size(); ++number) {
        const state::volume_state now = engine().state(number);
        differs |= std::exchange(seen_[number], now) != now;
    }
    if (!differs) {
        return; // nothing that the daemon goes by
    }
    std::string lines;
    for (control::event& each : changes_.step(look(), 0)) {
        lines += text_.line(std::move(each));
    }
    print(std::move(lines));
}

void engine_events::helper_called(const replica::helper_call& made) {
    disk_call_ = made.reason == "peer-disk" ? made.id : disk_call_;
    control::event call;
    call.kind = control::event_kind::call;
    call.object = control::event_object::helper;
    call.resource = engine().name();
    call.fields = control::helper_call_fields(made.name, made.id);
    print(text_.line(call));
}

void engine_events::engine_ended() {
    changes_ = control::event_stream(control::with_statistics::no);
    seen_.clear();
    disk_call_ = 0;
    text_.forget();
    control::event end;
    end.kind = control::event_kind::destroy;
    end.object = control::event_object::resource;
    end.resource = engine().name();
    print(text_.line(end));
}

// --- the pipe and the daemon ---

void engine_events::print(std::string lines) {
    if (listener_ == 0 || lines.empty()) {
        return;
    }
    const instant takes = world_.random.percent(95) ? 2 * millisecond : 300 * millisecond;
    last_arrival_ = std::max(last_arrival_, world_.events.now() + world_.random.below(takes));
    world_.events.at(last_arrival_, [this, lines = std::move(lines), listener = listener_] {
        if (listener == listener_) {
            unread_ += lines;
            read(std::exchange(unread_, {}));
        }
    });
}

void engine_events::pause(bool paused) {
    paused_ = paused;
    if (!paused) {
        read(std::exchange(unread_, {}));
    }
}

void engine_events::read(const std::string& lines) {
    if (paused_) {
        unread_ = lines;
        return;
    }
    for (std::string_view rest = lines; !rest.empty();) {
        const std::size_t end = rest.find('\n');
        LOCKSTEP_CHECK(end != std::string_view::npos);
        const auto& event = parsed(rest.substr(0, end));
        rest.remove_prefix(end + 1);
        if (!event) {
            world_.fail_with(event.error().text());
            return;
        }
        view_.take(*event, world_.events.now());
    }
    if (!std::exchange(tell_due_, true)) {
        world_.events.after(tell_after, [this, listener = listener_] {
            if (listener == listener_ && std::exchange(tell_due_, false)) {
                tell();
            }
        });
    }
}

void engine_events::tell() {
    if (paused_) {
        return; // what comes next is told with it
    }
    for (const engines::facts_change& each : view_.changes()) {
        told_(each.facts);
    }
}

} // namespace lockstep::simulation
