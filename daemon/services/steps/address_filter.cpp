#include "daemon/services/steps/address_filter.hpp"

#include <arpa/inet.h>
#include <linux/bpf.h>
#include <linux/if_ether.h>
#include <net/if.h>
#include <sched.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <fstream>
#include <set>
#include <utility>
#include <vector>

#include "daemon/config/service_settings.hpp"
#include "daemon/services/steps/netlink_request.hpp"
#include "kernel/base/check.hpp"
#include "kernel/base/crc32c.hpp"

namespace lockstep::services {

namespace {

// Of linux/pkt_cls.h, which is no valid C++ in Linux 6.12.
constexpr int verdict_go_on = -1;
constexpr int verdict_drop = 2;

using settings::ip_address;

constexpr int load_attempts = 10;

std::uint64_t pointer_to(const void* object) {
    return reinterpret_cast<std::uintptr_t>(object);
}

class assembler {
public:
    void add(int code, int target, int source, int offset, std::int32_t value) {
        bpf_insn& made = code_.emplace_back();
        made.code = static_cast<std::uint8_t>(code);
        made.dst_reg = target & 15;
        made.src_reg = source & 15;
        made.off = static_cast<std::int16_t>(offset);
        made.imm = value;
    }
    void set(int target, std::int32_t value) { add(BPF_ALU64 | BPF_MOV, target, 0, 0, value); }
    void copy(int target, int source) { add(BPF_ALU64 | BPF_MOV | BPF_X, target, source, 0, 0); }
    void point_at_stack(int target, int offset) {
        copy(target, BPF_REG_10);
        add(BPF_ALU64 | BPF_ADD, target, 0, 0, offset);
    }
    void load(int size, int target, int base, int offset) {
        add(BPF_LDX | BPF_MEM | size, target, base, offset, 0);
    }
    void call(bpf_func_id function) { add(BPF_JMP | BPF_CALL, 0, 0, 0, function); }
    void leave_with(std::int32_t verdict) {
        set(BPF_REG_0, verdict);
        add(BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
    }
    // Compares register 0. The jump goes to the next land().
    void skip_if(int condition, std::int32_t value) {
        jumps_.push_back(code_.size());
        add(condition, BPF_REG_0, 0, 0, value);
    }
    void land() {
        for (const std::size_t each : std::exchange(jumps_, {})) {
            code_[each].off = static_cast<std::int16_t>(code_.size() - each - 1);
        }
    }
    // The program ends, and the next filter gets the packet.
    void pass_unless(int condition, std::int32_t value) {
        skip_if(condition, value);
        leave_with(verdict_go_on);
        land();
    }
    const std::vector<bpf_insn>& code() const { return code_; }

private:
    std::vector<bpf_insn> code_;
    std::vector<std::size_t> jumps_;
};

constexpr int packet = BPF_REG_6;
constexpr int buffer = -16; // on the stack

void pass_outside_of_window(assembler& to, int map) {
    constexpr int about_milliseconds = 20; // a shift; an operand has only 32 bits
    to.add(BPF_ST | BPF_MEM | BPF_W, BPF_REG_10, 0, buffer, 0);
    to.add(BPF_LD | BPF_DW, BPF_REG_1, BPF_PSEUDO_MAP_FD, 0, map);
    to.add(0, 0, 0, 0, 0);
    to.point_at_stack(BPF_REG_2, buffer);
    to.call(BPF_FUNC_map_lookup_elem);
    to.pass_unless(BPF_JMP | BPF_JNE, 0);
    to.load(BPF_DW, BPF_REG_7, BPF_REG_0, 0);
    to.call(BPF_FUNC_ktime_get_boot_ns);
    // Before the deadline the unsigned difference is huge.
    to.add(BPF_ALU64 | BPF_SUB | BPF_X, BPF_REG_0, BPF_REG_7, 0, 0);
    to.add(BPF_ALU64 | BPF_RSH, BPF_REG_0, 0, 0, about_milliseconds);
    to.pass_unless(BPF_JMP | BPF_JLE,
                   std::chrono::nanoseconds(address_filtered_for).count() >> about_milliseconds);
}

void drop_if_sender(assembler& to, const ip_address& address, std::uint16_t protocol, int offset) {
    const int size = static_cast<int>(address.bits() / 8);
    to.load(BPF_W, BPF_REG_0, packet, offsetof(__sk_buff, protocol));
    to.skip_if(BPF_JMP | BPF_JNE, htons(protocol));
    to.copy(BPF_REG_1, packet);
    to.set(BPF_REG_2, offset);
    to.point_at_stack(BPF_REG_3, buffer);
    to.set(BPF_REG_4, size);
    to.set(BPF_REG_5, BPF_HDR_START_NET);
    to.call(BPF_FUNC_skb_load_bytes_relative);
    to.skip_if(BPF_JMP | BPF_JNE, 0);
    for (int at = 0; at < size; at += 4) {
        std::int32_t word = 0;
        std::memcpy(&word, address.bytes.data() + at, sizeof word);
        to.load(BPF_W, BPF_REG_0, BPF_REG_10, buffer + at);
        to.skip_if(BPF_JMP32 | BPF_JNE, word);
    }
    to.leave_with(verdict_drop);
    to.land();
}

std::vector<bpf_insn> program_for(const ip_address& address, int map) {
    assembler to;
    to.copy(packet, BPF_REG_1);
    pass_outside_of_window(to, map);
    if (address.is_ipv6) {
        drop_if_sender(to, address, ETH_P_IPV6, 8); // also of a neighbour advertisement
    } else {
        drop_if_sender(to, address, ETH_P_IP, 12);
        drop_if_sender(to, address, ETH_P_ARP, 8 + ETH_ALEN);
        drop_if_sender(to, address, ETH_P_ARP, 8 + 20); // InfiniBand
    }
    to.leave_with(verdict_go_on);
    return to.code();
}

std::int64_t boot_time_offset() {
    std::ifstream offsets("/proc/self/timens_offsets");
    std::string clock;
    std::int64_t seconds = 0;
    std::int64_t nanoseconds = 0;
    while (offsets >> clock >> seconds >> nanoseconds) {
        if (clock == "boottime") {
            return seconds * 1'000'000'000 + nanoseconds;
        }
    }
    return 0;
}

std::uint32_t key_of(const ip_address& address) {
    return std::max(crc32c(std::as_bytes(std::span(address.bytes))), 1U);
}

// The kernel's verifier gives up when a signal is pending.
int load_program(bpf_attr& program) {
    int loaded = call_bpf(BPF_PROG_LOAD, program);
    for (int attempt = 1; loaded < 0 && errno == EAGAIN && attempt < load_attempts; ++attempt) {
        loaded = call_bpf(BPF_PROG_LOAD, program);
    }
    return loaded;
}

// Any interface may answer ARP for the address, except a port of a bridge or a bond.
std::set<int> interfaces_that_may_answer() {
    std::set<int> all;
    netlink_request(RTM_GETLINK, NLM_F_DUMP, ifinfomsg{}).send([&all](const_byte_span answer) {
        ifinfomsg link = {};
        std::memcpy(&link, answer.data(), std::min(sizeof link, answer.size()));
        if ((link.ifi_flags & IFF_LOOPBACK) == 0 &&
            !find_attribute(answer, sizeof link, IFLA_MASTER)) {
            all.insert(link.ifi_index);
        }
    });
    return all;
}

} // namespace

result<address_filter> address_filter::load(const ip_address& address, egress_hook hook) {
    address_filter made;
    made.hook_ = hook;
    made.key_ = key_of(address);
    made.clock_offset_ = boot_time_offset();
    bpf_attr map = empty_bpf_arguments();
    map.map_type = BPF_MAP_TYPE_ARRAY;
    map.key_size = sizeof(std::uint32_t);
    map.value_size = sizeof(std::uint64_t);
    map.max_entries = 1;
    made.deadline_.reset(call_bpf(BPF_MAP_CREATE, map));
    if (!made.deadline_.valid()) {
        return fail_errno(errno, "cannot create a BPF map");
    }
    const std::vector<bpf_insn> code = program_for(address, made.deadline_.get());
    bpf_attr program = empty_bpf_arguments();
    program.prog_type = BPF_PROG_TYPE_SCHED_CLS;
    program.insn_cnt = static_cast<std::uint32_t>(code.size());
    program.insns = pointer_to(code.data());
    program.license = pointer_to("GPL");
    egress_program_name(made.key_).copy(program.prog_name, sizeof program.prog_name - 1);
    made.program_.reset(load_program(program));
    if (!made.program_.valid()) {
        return fail_errno(errno, "cannot load a BPF program");
    }
    return made;
}

void address_filter::set_deadline(std::uint64_t when) const {
    const std::uint32_t key = 0;
    when -= static_cast<std::uint64_t>(clock_offset_);
    bpf_attr update = empty_bpf_arguments();
    update.map_fd = static_cast<std::uint32_t>(deadline_.get());
    update.key = pointer_to(&key);
    update.value = pointer_to(&when);
    call_bpf(BPF_MAP_UPDATE_ELEM, update); // after a failure the earlier deadline holds
}

int address_filter::attach_to(int interface) const {
    return attach_at_egress(hook_, interface, key_, program_.get());
}

result<> address_filter::attach(const std::string& interface) const {
    const int own =
        static_cast<int>(::if_nametoindex(interface.substr(0, interface.find(':')).c_str()));
    const int code = attach_to(own);
    for (const int each : interfaces_that_may_answer()) {
        if (each != own) {
            attach_to(each);
        }
    }
    return code == 0 ? result<>() : fail_errno(code, "cannot attach a BPF filter", interface);
}

void address_filter::remove(const ip_address& address) {
    netlink_request(RTM_GETLINK, NLM_F_DUMP, ifinfomsg{}).send([&address](const_byte_span answer) {
        ifinfomsg link = {};
        std::memcpy(&link, answer.data(), std::min(sizeof link, answer.size()));
        detach_from_egress(link.ifi_index, key_of(address));
    });
}

result<> address_filter::try_out() {
    return load({}).and_then([](const address_filter& filter) {
        // The trial has a network namespace of its own, so the host's interfaces stay as they are.
        const owned_fd home(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
        if (!home.valid() || ::setns(home.get(), CLONE_NEWNET) != 0 ||
            ::unshare(CLONE_NEWNET) != 0) {
            return result<>();
        }
        const int code = filter.attach_to(loopback_interface);
        const bool is_back = ::setns(home.get(), CLONE_NEWNET) == 0;
        LOCKSTEP_CHECK(is_back);
        return code == 0 ? result<>() : fail_errno(code, "cannot attach a BPF filter");
    });
}

} // namespace lockstep::services
