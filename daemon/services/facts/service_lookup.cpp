#include "daemon/services/facts/service_lookup.hpp"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "daemon/services/facts/service_files.hpp"

namespace lockstep::facts {

using program_end = services::program_slot::program_end;

service_lookup::service_lookup(qb_loop_t* loop, std::function<void()> changed)
    : changed_(std::move(changed)), slot_(loop, data_report_bytes_max),
      next_(loop, [this] { ask_systemd(); }) {}

void service_lookup::begin(const subject& service, std::size_t services) {
    if (service.units != service_.units) {
        units_ = {{service.units.begin(), service.units.end()}, {}};
    }
    if (service.data_paths != service_.data_paths) {
        data_ = {};
    }
    service_ = service;
    services_ = services;
    problem_ = "the service is being examined";
    next_.cancel();
    ask_systemd();
}

void service_lookup::ask_systemd() {
    began_ = clock::now();
    // An init script is a unit only where systemd runs.
    if (service_.units.empty() || ::access("/run/systemd/system", F_OK) != 0) {
        run_command(0, {});
        return;
    }
    slot_.run(question_about_units(service_.units), [this](const program_end& end) {
        if (end.how.exit_code != 0) {
            end_round("systemctl show has failed: " + end.how.text());
            return;
        }
        units_ = parse_unit_family(end.printed);
        units_.names.insert(service_.units.begin(), service_.units.end());
        run_command(0, {});
    });
}

// The commands may need the running server, and its files on the mount.
void service_lookup::run_command(std::size_t index, data_report so_far) {
    if (index == service_.data_paths.size() || !service_.is_running) {
        slot_.cancel();
        if (std::exchange(data_, so_far) != so_far) {
            changed_();
        }
        end_round({});
        return;
    }
    slot_.run(data_paths_program(service_.data_paths[index], service_.all_addresses),
              [this, index, so_far = std::move(so_far)](const program_end& end) {
                  const auto more = data_report_in(end.how, end.printed);
                  if (!more) {
                      end_round(more.error().what);
                      return;
                  }
                  data_report all = so_far;
                  all.add(*more);
                  run_command(index + 1, std::move(all));
              });
}

// The lookups of all services together take about a twentieth of the time.
void service_lookup::end_round(const std::string& problem) {
    using std::chrono::seconds;
    const auto share = (clock::now() - began_) * 20 * static_cast<clock::rep>(services_);
    const seconds least{service_.data_paths.empty() ? 60 : 10};
    next_.set(problem.empty() ? std::clamp<clock::duration>(share, least, seconds(300))
                              : seconds(3));
    if (std::exchange(problem_, problem) != problem) {
        changed_();
    }
}

} // namespace lockstep::facts
