#include "daemon/services/steps/egress_hook.hpp"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_sched.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <vector>

#include <fmt/format.h>

#include "daemon/services/steps/netlink_request.hpp"
#include "kernel/base/owned_fd.hpp"

namespace lockstep::services {

namespace {

// Of linux/pkt_cls.h, which is no valid C++ in Linux 6.12.
constexpr int program_attribute = 6;
constexpr int name_attribute = 7;
constexpr int flags_attribute = 8;
constexpr int program_id_attribute = 11;
constexpr int gives_verdict = 1;
// Of linux/bpf.h from Linux 6.6 on.
constexpr std::uint32_t tcx_egress = 47;
constexpr std::uint32_t before_all = 1U << 3U;
constexpr std::size_t tcx_programs_max = 64;

constexpr std::string_view own_name = "lockstep";
// An earlier filter that accepts a packet would hide it from this one.
constexpr std::uint32_t first_priority = 1;
// An empty chain with this number marks a qdisc as ours, and ends with it.
constexpr std::uint32_t marking_chain = 0x4c53;

struct loaded_program {
    owned_fd descriptor;
    std::uint32_t id = 0;
    std::string name;
};

bpf_prog_info info_of(int program) {
    bpf_prog_info info;
    std::memset(&info, 0, sizeof info);
    bpf_attr question = empty_bpf_arguments();
    question.info.bpf_fd = static_cast<std::uint32_t>(program);
    question.info.info_len = sizeof info;
    question.info.info = reinterpret_cast<std::uintptr_t>(&info);
    call_bpf(BPF_OBJ_GET_INFO_BY_FD, question); // a program without a name counts as another's
    return info;
}

// In the order in which they run. Returns 0 or an errno value.
int list_tcx(int interface, std::vector<loaded_program>& into) {
    std::array<std::uint32_t, tcx_programs_max> ids{};
    bpf_attr question = empty_bpf_arguments();
    question.query.target_fd = static_cast<std::uint32_t>(interface);
    question.query.attach_type = tcx_egress;
    question.query.prog_ids = reinterpret_cast<std::uintptr_t>(ids.data());
    question.query.prog_cnt = ids.size();
    if (call_bpf(BPF_PROG_QUERY, question) != 0) {
        return errno;
    }
    for (const std::uint32_t id : std::span(ids).first(question.query.prog_cnt)) {
        bpf_attr wanted = empty_bpf_arguments();
        wanted.prog_id = id;
        owned_fd program(call_bpf(BPF_PROG_GET_FD_BY_ID, wanted));
        std::string name = info_of(program.get()).name;
        into.push_back({std::move(program), id, std::move(name)});
    }
    return 0;
}

int change_tcx(bpf_cmd command, int interface, int program) {
    bpf_attr change = empty_bpf_arguments();
    change.target_fd = static_cast<std::uint32_t>(interface);
    change.attach_bpf_fd = static_cast<std::uint32_t>(program);
    change.attach_type = tcx_egress;
    change.attach_flags = command == BPF_PROG_ATTACH ? before_all : 0;
    return call_bpf(command, change) == 0 ? 0 : errno;
}

tcmsg place_at(int interface, std::uint32_t parent, std::uint32_t handle = 0) {
    tcmsg head = {};
    head.tcm_ifindex = interface;
    head.tcm_handle = handle;
    head.tcm_parent = parent;
    return head;
}

netlink_request about_filter(std::uint16_t type, int flags, int interface, std::uint32_t key) {
    tcmsg head = place_at(interface, TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_EGRESS), key);
    head.tcm_info = TC_H_MAKE(first_priority << 16U, htons(ETH_P_ALL));
    return netlink_request(type, flags, head).text(TCA_KIND, "bpf");
}

netlink_request about_qdisc(std::uint16_t type, int flags, int interface) {
    return netlink_request(type, flags, place_at(interface, TC_H_CLSACT, TC_H_MAKE(TC_H_CLSACT, 0)))
        .text(TCA_KIND, "clsact");
}

netlink_request about_mark(std::uint16_t type, int flags, int interface) {
    return netlink_request(type, flags,
                           place_at(interface, TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_EGRESS)))
        .number(TCA_CHAIN, marking_chain);
}

// It fails if the interface has an ingress qdisc, which would take the filter for its ingress.
int add_qdisc(int interface) {
    if (about_qdisc(RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, interface).send() != 0) {
        return about_qdisc(RTM_NEWQDISC, NLM_F_CREATE, interface).send();
    }
    about_mark(RTM_NEWCHAIN, NLM_F_CREATE, interface).send(); // without the mark, the qdisc stays
    return 0;
}

bool may_have_filters(int interface, std::uint32_t direction) {
    bool has_any = false;
    const int code = netlink_request(RTM_GETTFILTER, NLM_F_DUMP,
                                     place_at(interface, TC_H_MAKE(TC_H_CLSACT, direction)))
                         .send([&has_any](const_byte_span) { has_any = true; });
    return has_any || code != 0;
}

void detach_from_clsact(int interface, std::uint32_t key) {
    if (about_filter(RTM_DELTFILTER, 0, interface, key).send() == 0 &&
        about_mark(RTM_GETCHAIN, 0, interface).send() == 0 &&
        !may_have_filters(interface, TC_H_MIN_EGRESS) &&
        !may_have_filters(interface, TC_H_MIN_INGRESS)) {
        about_qdisc(RTM_DELQDISC, 0, interface).send();
    }
}

int attach_to_clsact(int interface, std::uint32_t key, int program) {
    std::optional<std::uint32_t> attached;
    about_filter(RTM_GETTFILTER, 0, interface, key).send([&attached](const_byte_span answer) {
        if (const auto options = find_attribute(answer, sizeof(tcmsg), TCA_OPTIONS)) {
            attached = find_number(*options, 0, program_id_attribute);
        }
    });
    if (attached == info_of(program).id) {
        return 0;
    }
    if (const int code = add_qdisc(interface); code != 0) {
        return code;
    }
    return about_filter(RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_REPLACE, interface, key)
        .rest_is_nested(TCA_OPTIONS)
        .number(program_attribute, static_cast<std::uint32_t>(program))
        .text(name_attribute, own_name)
        .number(flags_attribute, gives_verdict)
        .send();
}

int attach_to_tcx(int interface, std::uint32_t key, int program) {
    std::vector<loaded_program> all;
    if (const int code = list_tcx(interface, all); code != 0) {
        return code;
    }
    // The programs of other service addresses accept no packet, so they may run first.
    const auto first_foreign = std::ranges::find_if(
        all, [](const loaded_program& each) { return !each.name.starts_with(own_name); });
    const auto own = std::ranges::find(all, info_of(program).id, &loaded_program::id);
    if (own < first_foreign) {
        return 0;
    }
    if (own != all.end()) { // the kernel cannot move a program
        change_tcx(BPF_PROG_DETACH, interface, program);
        all.erase(own);
    }
    if (const int code = change_tcx(BPF_PROG_ATTACH, interface, program); code != 0) {
        return code;
    }
    for (const loaded_program& each : all) {
        if (each.name == egress_program_name(key)) {
            change_tcx(BPF_PROG_DETACH, interface, each.descriptor.get());
        }
    }
    detach_from_clsact(interface, key); // release 0.4.0 uses that hook on all kernels
    return 0;
}

} // namespace

int call_bpf(bpf_cmd command, bpf_attr& arguments) {
    return static_cast<int>(::syscall(SYS_bpf, command, &arguments, sizeof arguments));
}

bpf_attr empty_bpf_arguments() {
    bpf_attr made;
    std::memset(&made, 0, sizeof made); // the kernel checks the whole union
    return made;
}

egress_hook best_egress_hook() {
    std::vector<loaded_program> unused;
    return list_tcx(loopback_interface, unused) == EINVAL ? egress_hook::clsact : egress_hook::tcx;
}

std::string egress_program_name(std::uint32_t key) {
    return fmt::format("{}{:07x}", own_name, key >> 4U); // a name has at most 15 characters
}

int attach_at_egress(egress_hook hook, int interface, std::uint32_t key, int program) {
    return hook == egress_hook::tcx ? attach_to_tcx(interface, key, program)
                                    : attach_to_clsact(interface, key, program);
}

void detach_from_egress(int interface, std::uint32_t key) {
    std::vector<loaded_program> all;
    list_tcx(interface, all);
    for (const loaded_program& each : all) {
        if (each.name == egress_program_name(key)) {
            change_tcx(BPF_PROG_DETACH, interface, each.descriptor.get());
        }
    }
    detach_from_clsact(interface, key);
}

} // namespace lockstep::services
