#include "daemon/cli/lockstep_setup/this_setup.hpp"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "agent/config/local_address.hpp"
#include "agent/config/reader.hpp"
#include "agent/config/resolve.hpp"
#include "agent/drbdadm/handlers.hpp"
#include "daemon/base/process/run_to_end.hpp"
#include "daemon/cli/doctor/corosync_refusal.hpp"
#include "daemon/cli/lint/agents.hpp"
#include "daemon/cli/lockstep_setup/lvm_filter.hpp"
#include "daemon/cli/lockstep_setup/this_host.hpp"
#include "daemon/cluster/store/state_directory.hpp"
#include "daemon/config/resource_policy.hpp"
#include "daemon/config/secrets.hpp"
#include "daemon/fencing/agent_run.hpp"
#include "daemon/fencing/settings.hpp"
#include "daemon/handlers/rules.hpp"
#include "daemon/pacemaker/cib/cibadmin.hpp"
#include "daemon/services/mounts/mount_table.hpp"
#include "daemon/services/steps/address_claims.hpp"
#include "daemon/services/steps/address_network.hpp"
#include "daemon/services/steps/collective_unit.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::daemon {

namespace {

// Where Pacemaker keeps its configuration while it does not run.
constexpr const char* pacemaker_file = "/var/lib/pacemaker/cib/cib.xml";

class setup_reader {
public:
    setup_reader(std::string host, const setup_files& from, doctor::findings& into)
        : from_(from), into_(into) {
        made_.host = std::move(host);
    }

    doctor::setup read() {
        read_lockstep();
        read_drbd();
        check_policy_names();
        read_corosync();
        check_for_mistakes();
        read_pacemaker();
        made_.commands = status::installed_pacemaker_commands();
        read_record();
        note_units();
        note_addresses();
        check_lvm_filter(made_, into_);
        if (is_root_on_that_host()) {
            check_this_host(made_.drbd, from_.added_resource, into_);
        }
        if (!from_.added_resource.empty()) {
            made_.recorded.insert(from_.added_resource);
            made_.boot_units.clear();
            made_.drbd_service_is_disabled = false;
        }
        return std::move(made_);
    }

private:
    static bool is_denied(const std::string& path) {
        return ::access(path.c_str(), R_OK) != 0 && errno == EACCES;
    }

    // `file`: what was being read, for an error that does not have it as its place.
    void refuse(const error& unmasked, const std::string& file = {}) {
        const error why = settings::without_secrets(unmasked, settings_text_);
        const bool needs_root = ::geteuid() != 0 && (is_denied(unmasked.where) || is_denied(file));
        into_.error(why.where, why.what, needs_root ? "run lockstep doctor as root" : why.remedy);
    }

    // A file behind a directory that this user cannot enter may exist, and reading it says so.
    static bool is_missing(const std::string& path) {
        std::error_code code;
        return !std::filesystem::exists(path, code) && !code;
    }

    bool is_root_on_that_host() const {
        std::array<char, 256> here = {};
        ::gethostname(here.data(), here.size() - 1);
        return made_.host == here.data() && ::geteuid() == 0;
    }

    void read_drbd() {
        config::diagnostics found;
        config::reader reader(made_.drbd, found);
        if (const auto done = reader.read_file(from_.drbd); !done) {
            refuse(done.error(), from_.drbd);
            return;
        }
        config::select_hosts(made_.drbd, {made_.host, config::have_local_address}, found);
        config::expand_common(made_.drbd);
        for (const config::diagnostic& each : found.all()) {
            if (each.severity == config::severity::error) {
                into_.error("", each.text, "correct the file, and check it with drbdadm dump");
            }
        }
        for (const auto& each : made_.drbd.resources) {
            if (!each->ignored) {
                note_resource(*each);
            }
        }
        for (const auto& each : made_.drbd.files) {
            note_file(each->path, secret_files_.contains(each->path));
        }
    }

    void note_resource(const config::resource& resource) {
        if (policies_.of(resource.name).by == promotion::self) {
            made_.by_lockstepd.insert(resource.name);
        }
        for (std::string& each : drbdadm::missing_handler_programs(resource)) {
            made_.missing_programs.push_back(std::move(each));
        }
        if (!resource.is_mesh()) {
            note_secret(resource, resource.net_options);
        }
        for (const config::connection& each : resource.connections) {
            note_secret(resource, each.net_options);
        }
    }

    void note_secret(const config::resource& resource, const config::option_list& of_connection) {
        const auto find = [&](std::string_view name) {
            const auto* found = config::find_last_option(of_connection, name);
            found = found != nullptr ? found : config::find_last_option(resource.net_options, name);
            return found != nullptr && !found->value.value_or("").empty() ? found : nullptr;
        };
        const config::option* const secret = find("shared-secret");
        if (secret == nullptr || secret->at.file == nullptr) {
            return;
        }
        secret_files_.insert(secret->at.file->path);
        const std::string where = fmt::format("{}:{}", secret->at.file->path, secret->at.line);
        if (find("cram-hmac-alg") == nullptr && unused_secrets_.insert(where).second) {
            into_.error(where,
                        "shared-secret has no effect without cram-hmac-alg, so the peers are not "
                        "authenticated",
                        "add cram-hmac-alg sha256; beside it on all nodes");
        }
    }

    // A voter needs no drbd.conf, so only a node that has resources can tell.
    void check_policy_names() {
        const bool is_host = std::ranges::any_of(made_.drbd.resources,
                                                 [](const auto& each) { return !each->ignored; });
        for (const auto& [name, where] : policy_places_) {
            if (is_host && made_.drbd.find_resource(name) == nullptr &&
                made_.drbd.find_unusable(name) == nullptr) {
                into_.error(
                    where,
                    fmt::format("drbd.conf has no resource {}, so this section has no effect",
                                name),
                    "spell the name as drbdadm sh-resources does");
            }
        }
    }

    void check_for_mistakes() {
        lint::surroundings around;
        if (made_.corosync) {
            for (const doctor::corosync_node& each : made_.corosync->nodes) {
                around.nodes.push_back(each.name.empty() ? std::to_string(each.id) : each.name);
            }
        }
        around.has_sendmail =
            drbdadm::can_be_run("sendmail") || drbdadm::can_be_run("/usr/sbin/sendmail");
        if (const auto document = settings::parse_document(settings_text_, from_.lockstep)) {
            lint::ask_agents(*document, around);
        }
        auto accepted = lint::find_mistakes(from_.accepted_settings.value_or(settings_text_),
                                            from_.lockstep, around);
        for (const auto& each : lint::find_mistakes(settings_text_, from_.lockstep, around)) {
            if (!lint::take_accepted(each, accepted) ||
                each.kind == lint::mistake_kind::unknown_excluded_node) {
                into_.error(each.what.where, each.what.what, each.what.remedy);
            } else {
                into_.warning(each.what.where, each.what.what, each.what.remedy);
            }
        }
    }

    void note_file(const std::string& path, bool has_secret) {
        struct stat file_status = {};
        if (::stat(path.c_str(), &file_status) == 0 && S_ISREG(file_status.st_mode)) {
            made_.files.push_back({path, file_status.st_mode & 07777U, file_status.st_uid == 0,
                                   has_secret,
                                   settings::has_secret(read_file_unchanged(path).value_or(""))});
        }
    }

    void read_corosync() {
        if (is_missing(from_.corosync)) {
            return;
        }
        const auto text = read_file_unchanged(from_.corosync);
        if (!text) {
            refuse(text.error());
            return;
        }
        const std::string plain(without_byte_order_mark(*text));
        if (plain.size() != text->size()) {
            into_.corosync_error(
                from_.corosync,
                "the file begins with a byte-order mark: corosync does not start with it",
                "save it as UTF-8 without one");
        }
        auto read = doctor::parse_corosync_conf(plain, from_.corosync);
        if (read) {
            made_.corosync = *std::move(read);
            read_hosts();
            ask_corosync(plain);
        } else {
            into_.corosync_error(read.error().where,
                                 read.error().what + ": corosync does not start with it",
                                 read.error().remedy);
        }
    }

    // It can only be asked about the host on which it would start, and its log and key are root's.
    void ask_corosync(const std::string& text) {
        if (!is_root_on_that_host()) {
            return;
        }
        constexpr std::chrono::seconds answers_within{10};
        const auto told = run_to_end({{"corosync", "-t", "-c", "/dev/stdin"},
                                      text + std::string(doctor::complain_aloud),
                                      {},
                                      answers_within});
        if (told.end.exit_code && !told.good()) {
            made_.corosync_refusal = doctor::refusal_in(told.end.complaint);
        }
    }

    // The first address of a name is the one that corosync takes. No name server is asked.
    void read_hosts() {
        ::sethostent(0);
        while (const hostent* const each = ::gethostent()) {
            std::array<char, INET6_ADDRSTRLEN> text = {};
            ::inet_ntop(each->h_addrtype, each->h_addr_list[0], text.data(), text.size());
            made_.hosts.emplace(each->h_name, text.data());
            for (char** other = each->h_aliases; *other != nullptr; ++other) {
                made_.hosts.emplace(*other, text.data());
            }
        }
        ::endhostent();
    }

    void read_pacemaker() {
        constexpr std::chrono::seconds answers_within{10};
        auto read = cib::query(answers_within);
        if (!read && std::getenv("CIB_file") == nullptr) {
            if (is_missing(pacemaker_file)) {
                return;
            }
            read = read_file_unchanged(pacemaker_file).and_then([](const std::string& text) {
                return cib::parse_configuration(text, pacemaker_file);
            });
        }
        if (read) {
            made_.pacemaker = *std::move(read);
            ask_for_fencer(answers_within);
        } else {
            refuse(read.error());
        }
    }

    void ask_for_fencer(std::chrono::seconds answers_within) {
        constexpr int library_unusable = 4; // see daemon/fencing/stonith_client.cpp
        std::error_code code;
        const auto here = std::filesystem::read_symlink("/proc/self/exe", code).parent_path();
        const auto told =
            run_to_end({{here / "lockstep-stonith", "check"}, {}, {}, answers_within});
        if (told.end.exit_code == library_unusable) {
            made_.fencer_problem = fencing::one_line(told.end.complaint);
        }
    }

    void read_lockstep() {
        const auto document = settings::read_source(from_.lockstep).and_then([this](auto text) {
            settings_text_ = std::move(text);
            return settings::parse_document(settings_text_, from_.lockstep);
        });
        if (!document) {
            refuse(document.error(), from_.lockstep);
            return;
        }
        if (auto read = policies::read(*document)) {
            policies_ = *std::move(read);
            for (const settings::statement& each : *document) {
                if (each.name() == "resource") {
                    policy_places_[each.words.at(1)] = each.where;
                }
            }
        } else {
            refuse(read.error());
        }
        if (const auto rules = handlers::read_rules(*document); !rules) {
            refuse(rules.error());
        }
        if (auto plan = fencing::read_plan(*document, from_.lockstep)) {
            made_.devices = *std::move(plan);
            note_devices();
        } else {
            refuse(plan.error());
        }
    }

    void note_devices() {
        bool has_secret = false;
        for (const fencing::device& each : made_.devices.devices) {
            if (!drbdadm::can_be_run(each.agent)) {
                made_.missing_programs.push_back(
                    fmt::format("{}: the fence agent {} does not exist", each.where, each.agent));
            }
            has_secret |=
                std::any_of(each.options.begin(), each.options.end(),
                            [](const auto& option) { return option.first.starts_with("passw"); });
        }
        const bool is_elsewhere =
            !made_.devices.source.empty() && made_.devices.source != from_.lockstep;
        note_file(from_.lockstep, has_secret && !is_elsewhere);
        if (is_elsewhere) {
            note_file(made_.devices.source, has_secret);
        }
    }

    // "is-enabled" misses the units that a generator or another unit pulls in. None: systemd has
    // not answered. It is then not asked again, as each question may take the whole limit.
    std::optional<bool> starts_at_boot(const std::string& unit) {
        if (is_systemd_silent_) {
            return std::nullopt;
        }
        const auto told = run_to_end(
            {{"systemctl", "list-dependencies", "--reverse", "--all", "--plain", "--", unit},
             {},
             {},
             std::chrono::seconds(10)});
        if (told.good()) {
            return told.output.find(" multi-user.target\n") != std::string::npos;
        }
        is_systemd_silent_ = told.end.too_late;
        if (!is_missing("/run/systemd/system")) {
            into_.warning(
                unit,
                fmt::format("systemd did not answer ({}), so it is unknown what starts at boot",
                            told.end.text()),
                "repeat lockstep doctor when systemctl answers");
        }
        return std::nullopt;
    }

    // Empty: no resource has that device as a disk on this host.
    std::string resource_backed_by(const std::string& device) const {
        const auto is_it = [&device](const std::optional<std::string>& disk) {
            return disk && disk->starts_with('/') &&
                   mounts::real_path(*disk) == mounts::real_path(device);
        };
        for (const auto& each : made_.drbd.resources) {
            if (each->me != nullptr &&
                std::ranges::any_of(each->me->volumes, [&](const config::volume& volume) {
                    return is_it(volume.disk) || is_it(volume.meta_disk);
                })) {
                return each->name;
            }
        }
        return {};
    }

    // Any node may have the address for itself, but only some need the interface.
    void note_addresses() {
        for (const auto& [name, policy] : policies_.named()) {
            const config::resource* const resource = made_.drbd.find_resource(name);
            const bool may_run_here =
                resource != nullptr && resource->me != nullptr && !policy.excludes(made_.host) &&
                !std::ranges::all_of(resource->me->volumes, &config::volume::diskless);
            for (const services::service_step& step : policy.services) {
                if (!step.address) {
                    continue;
                }
                const services::service_address& it = *step.address;
                made_.addresses.push_back(
                    {step.where, name, it.address, it.prefix, services::interface_of(it)});
                if (!is_root_on_that_host()) {
                    continue;
                }
                if (const result<> usable = services::check_owner(it).and_then(
                        [&] { return may_run_here ? services::check_interface(it) : result<>{}; });
                    !usable) {
                    made_.addresses.back().local_problem = usable.error();
                }
            }
        }
    }

    std::set<std::string> followed_by(const std::string& resource) const {
        std::set<std::string> all;
        for (std::vector<std::string> open = {resource}; !open.empty();) {
            const std::vector<std::string>& parents = policies_.of(open.back()).with;
            open.pop_back();
            std::ranges::copy_if(
                parents, std::back_inserter(open),
                [&all](const std::string& each) { return all.insert(each).second; });
        }
        return all;
    }

    // What systemd says of the units that are named as services.
    void note_units() {
        made_.drbd_service_is_disabled =
            !is_missing("/run/systemd/system") && starts_at_boot("drbd") == false &&
            std::ranges::any_of(made_.by_lockstepd, [this](const std::string& resource) {
                return starts_at_boot("drbd@" + resource) == false;
            });
        for (const auto& each : made_.drbd.resources) {
            for (const services::service_step& step : policies_.of(each->name).services) {
                if (const auto* const unit = std::get_if<services::unit_step>(&step.what)) {
                    note_unit(step.where, unit->unit, false);
                } else if (const auto* const mount =
                               std::get_if<services::mount_step>(&step.what)) {
                    made_.mounts.push_back(
                        {step.where, each->name, mount->device, mounts::real_path(mount->directory),
                         followed_by(each->name), resource_backed_by(mount->device)});
                } else {
                    note_boot_units(step);
                }
            }
        }
        if (made_.pacemaker) {
            constexpr std::string_view by_systemd = "systemd:";
            for (const cib::resource& each : made_.pacemaker->resources) {
                if (each.agent.starts_with(by_systemd)) {
                    note_unit("Pacemaker, " + each.id, each.agent.substr(by_systemd.size()), true);
                }
            }
        }
    }

    // The earlier units of the agent are helpers, which it restarts.
    void note_boot_units(const services::service_step& step) {
        if (const auto units = services::units_of({&step, 1});
            !units.empty() && starts_at_boot(units.back()) == true) {
            made_.boot_units.push_back({step.where, units.back()});
        }
    }

    void note_unit(const std::string& where, const std::string& name, bool by_pacemaker) {
        constexpr std::chrono::seconds answers_within{10};
        const auto told = run_to_end({services::question_about(name), {}, {}, answers_within});
        const auto collective = services::parse_collective_unit(told.output);
        if (starts_at_boot(name) == true) {
            made_.boot_units.push_back({where, name});
        }
        if (collective.runs_nothing) {
            made_.idle_units.push_back(
                {where, name, services::members_text(collective), by_pacemaker});
        }
    }

    void read_record() {
        const auto state = state_directory::look_into(from_.state_directory);
        if (!state) {
            refuse(state.error(), from_.state_directory);
        } else if (*state) {
            for (const auto& [name, record] : (*state)->resources) {
                if (!record.removed) {
                    made_.recorded.insert(name);
                }
            }
            check_node_ids(**state);
        }
    }

    void check_node_ids(const arbiter::ledger_state& state) {
        const auto stored = state_directory::names_in(from_.state_directory);
        if (!stored) {
            refuse(stored.error(), from_.state_directory);
        }
        if (!stored || !made_.corosync) {
            return;
        }
        node_names current{made_.corosync->cluster_name, 0, {}};
        for (const doctor::corosync_node& each : made_.corosync->nodes) {
            current.nodes.push_back({each.id, each.name, each.address});
            if (each.name == made_.host && is_root_on_that_host()) {
                current.self = each.id;
            }
        }
        if (const auto conflict =
                find_id_conflict(*stored, current, state, from_.state_directory)) {
            into_.error(from_.corosync,
                        "lockstepd does not vote or act with this file, because " + conflict->what,
                        conflict->remedy);
        }
    }

    const setup_files& from_;
    doctor::findings& into_;
    doctor::setup made_;
    std::string settings_text_;
    policies policies_;
    bool is_systemd_silent_ = false;
    std::set<std::string> secret_files_;
    std::set<std::string> unused_secrets_;             // their places
    std::map<std::string, std::string> policy_places_; // by resource
};

} // namespace

doctor::setup read_setup(const std::string& host, const setup_files& from, doctor::findings& into) {
    return setup_reader(host, from, into).read();
}

} // namespace lockstep::daemon
