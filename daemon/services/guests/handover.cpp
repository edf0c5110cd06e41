#include "daemon/services/guests/handover.hpp"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <iterator>

#include <fmt/format.h>

#include "daemon/services/guests/guest_service.hpp"
#include "kernel/base/file_replacement.hpp"
#include "kernel/base/text_file.hpp"

namespace lockstep::guests {

namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds shutdown_limit{240};

bool exists(const std::string& path) {
    return ::access(path.c_str(), F_OK) == 0;
}

// "running.xml" has the definition of a guest that ran, and "autostart" is empty.
std::string note_file(const std::string& guest, const char* kind) {
    return fmt::format("/var/lib/lockstep/guest-{}.{}", guest, kind);
}

result<> write_note(const std::string& guest, const char* kind, const std::string& text) {
    std::error_code ignored; // the write then fails, and names the path
    fs::create_directories(fs::path(note_file(guest, kind)).parent_path(), ignored);
    return replace_file(note_file(guest, kind), text);
}

// `filters` are options of `virsh list`.
result<bool> is_listed(const std::string& guest, std::vector<std::string> filters = {}) {
    filters.insert(filters.begin(), {"list", "--all", "--name"});
    return virsh(std::move(filters)).map([&guest](const std::string& names) {
        return ("\n" + names).find("\n" + guest + "\n") != std::string::npos;
    });
}

// The definition for the next boot, with the disks that the guest has now.
result<std::string> present_definition(const std::string& guest) {
    return virsh({"dumpxml", "--inactive", "--security-info", guest})
        .and_then([&guest](const std::string& defined) -> result<std::string> {
            if (process_of(guest) == 0) {
                return defined;
            }
            return running_definition(guest).and_then([&defined](const std::string& now) {
                return with_changes(defined, "virsh dumpxml", defined, now);
            });
        });
}

// A backing file may serve other guests too, so it is copied and stays where it is.
void add_disk(const disk& it, const std::vector<image>& chain, const guest_settings& of,
              bool is_added, facts::data_report& into) {
    for (const image& each : chain) {
        const bool is_top = &each == chain.data();
        if (!each.path.starts_with('/')) {
            continue;
        }
        std::error_code missing;
        if (is_top && !it.is_read_only) {
            into.paths.push_back(each.path);
        } else if (!is_added && !it.is_read_only && fs::is_regular_file(each.path, missing)) {
            into.copies.push_back(
                {fs::canonical(each.path, missing), "it is a backing file", "Copy it"});
        } else if (!fs::weakly_canonical(each.path, missing)
                        .native()
                        .starts_with(of.directory + "/") &&
                   !fs::equivalent(each.path, of.directory + each.path, missing)) {
            into.needs.insert("file " + each.path);
        }
    }
    if (it.loses_flushes && !it.is_read_only && !chain.empty()) {
        into.faults.push_back(
            {"/dev/" + it.target,
             fmt::format("the guest's disk {} has cache='unsafe', which loses flushed writes",
                         it.target),
             "Give it cache='none'"});
    }
}

} // namespace

result<> check_movable(const std::string& resource, const std::string& guest) {
    if (settings_of(resource)) {
        return {};
    }
    return is_listed(guest)
        .and_then([&guest](bool is_known) -> result<bool> {
            return is_known
                       ? is_listed(guest, {"--with-managed-save"})
                       : fail("libvirt has no guest " + guest, {}, "name it by --set guest=NAME");
        })
        .and_then([&guest](bool is_saved) -> result<facts::data_report> {
            return is_saved ? fail("the guest would start from a saved state", guest,
                                   "start it first by virsh start " + guest)
                            : report_data({guest, "/nonexistent"});
        })
        .and_then([&guest](const facts::data_report& found) {
            return found.paths.empty() ? fail("the guest has no image that it writes", guest)
                                       : result<>{};
        });
}

result<facts::data_report> report_data(const guest_settings& of) {
    const bool is_added = exists(of.definition_file());
    const pid_t qemu = process_of(of.guest);
    facts::data_report made;
    if (const std::string failure = is_added ? unsaved_disks(of) : ""; !failure.empty()) {
        return fail("the next start may not have the disks of the running guest: " + failure);
    }
    const auto found = (!is_added   ? present_definition(of.guest)
                        : qemu != 0 ? running_definition(of.guest)
                                    : read_file_unchanged(of.definition_file()))
                           .and_then([](const std::string& text) {
                               return parse_domain(text, "the guest's definition");
                           });
    if (!found) {
        return tl::unexpected(found.error());
    }
    for (const disk& each : found->disks) {
        const auto chain = whole_chain(each);
        if (!chain) {
            return tl::unexpected(chain.error());
        }
        add_disk(each, *chain, of, is_added, made);
    }
    // libvirt creates the firmware's variables and the TPM's state at the first start.
    std::ranges::copy_if(found->written, std::back_inserter(made.paths), exists);
    made.needs.insert(found->needs.begin(), found->needs.end());
    if (qemu != 0) {
        made.processes.insert(qemu);
    }
    return made;
}

// A repetition finds the guest stopped, and keeps the notes.
result<> hand_over(const std::string& guest) {
    return is_listed(guest, {"--autostart"})
        .and_then([&guest](bool starts) {
            return !starts ? result<>{} : write_note(guest, "autostart", "").and_then([&guest] {
                return virsh({"autostart", "--disable", guest}).map([](const std::string&) {});
            });
        })
        .and_then([&guest] {
            return process_of(guest) == 0
                       ? result<>{}
                       : present_definition(guest).and_then([&guest](const std::string& text) {
                             return write_note(guest, "running.xml", text);
                         });
        })
        .and_then([&guest] {
            return shut_down(guest, shutdown_limit)
                       ? result<>{}
                       : fail(fmt::format("the guest has not shut down within {} s",
                                          shutdown_limit.count()),
                              guest, "shut it down from inside, and repeat the command");
        });
}

result<> adopt(const guest_settings& of) {
    if (exists(of.definition_file())) {
        return {};
    }
    result<> chains;
    const auto of_copies = [&](const disk& it) {
        const auto chain = whole_chain(it);
        chains = chains.and_then([&chain] { return chain.map([](const auto&) {}); });
        std::vector<image> moved = chain.value_or(std::vector<image>{});
        for (image& each : moved) {
            std::error_code missing;
            const std::string copy = of.directory + fs::canonical(each.path, missing).native();
            each.path = !missing && fs::is_regular_file(copy, missing) ? copy : each.path;
        }
        return moved;
    };
    const std::string note = note_file(of.guest, "running.xml");
    return (exists(note) ? read_file_unchanged(note) : present_definition(of.guest))
        .and_then([&](const std::string& text) {
            return with_chains(text, "the guest's definition", of_copies);
        })
        .and_then([&](const std::string& text) {
            return chains.and_then([&] { return replace_file(of.definition_file(), text); });
        });
}

result<> resume(const std::string& guest) {
    const std::string running = note_file(guest, "running.xml");
    const std::string autostart = note_file(guest, "autostart");
    return (exists(autostart) ? virsh({"autostart", guest}) : result<std::string>())
        .and_then([&](const std::string&) {
            return exists(running) && process_of(guest) == 0 ? virsh({"create", running})
                                                             : result<std::string>();
        })
        .and_then([&guest](const std::string&) { return finish(guest); });
}

result<> finish(const std::string& guest) {
    for (const char* const kind : {"running.xml", "autostart"}) {
        if (::unlink(note_file(guest, kind).c_str()) != 0 && errno != ENOENT) {
            return fail_errno(errno, "cannot be removed", note_file(guest, kind));
        }
    }
    return {};
}

} // namespace lockstep::guests
