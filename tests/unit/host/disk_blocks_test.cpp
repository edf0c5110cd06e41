// Requests that do not fit the disk: parts of its blocks, parts of what it frees at a time.
#include "kernel/host/backing_disk.hpp"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <fstream>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "kernel/host/discard_guarantee.hpp"
#include "kernel/host/keeper.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::host;
using replica::disk_request;
using op = disk_request::operation;
using means = disk_piece::means;

constexpr std::uint32_t disk_bytes = 1 << 20;

disk_request request_of(op what, std::uint64_t offset, std::uint32_t size,
                        std::byte* memory = nullptr) {
    disk_request made;
    made.op = what;
    made.offset = offset;
    made.size = size;
    made.memory = memory;
    made.may_unmap = true;
    return made;
}

std::vector<disk_piece> pieces_of(const disk_request& request, const disk_means& disk) {
    std::vector<disk_piece> all;
    for (std::uint32_t done = 0; done < request.size; done += all.back().bytes) {
        all.push_back(next_piece(request, done, disk));
        assert_true(all.back().bytes > 0);
    }
    return all;
}

void whole_units_are_discarded_and_the_rest_zeroed(void**) {
    disk_means thin;
    thin.discard_unit = 65536;
    const std::vector<disk_piece> both_ends = {
        {means::zero_range, 32768}, {means::discard, 131072}, {means::zero_range, 4096}};
    for (const op what : {op::discard, op::write_zeroes}) {
        assert_true(pieces_of(request_of(what, 32768, 32768 + 131072 + 4096), thin) == both_ends);
        assert_true(pieces_of(request_of(what, 65536, 65536), thin) ==
                    std::vector<disk_piece>({{means::discard, 65536}}));
        assert_true(
            pieces_of(request_of(what, 4096, 65536), thin) ==
            std::vector<disk_piece>({{means::zero_range, 61440}, {means::zero_range, 4096}}));
    }
    disk_request kept = request_of(op::write_zeroes, 0, 131072);
    kept.may_unmap = false;
    assert_true(pieces_of(kept, thin) == std::vector<disk_piece>({{means::zero_range, 131072}}));
    thin.discard_offset = 4096;
    assert_true(pieces_of(request_of(op::discard, 4096, 65536), thin) ==
                std::vector<disk_piece>({{means::discard, 65536}}));
}

void parts_of_blocks_are_merged(void**) {
    disk_means large;
    large.block_bytes = 4096;
    assert_true(
        pieces_of(request_of(op::write_zeroes, 512, 8192), large) ==
        std::vector<disk_piece>({{means::merge, 3584}, {means::punch, 4096}, {means::merge, 512}}));
    assert_true(pieces_of(request_of(op::read, 4096, 8192), large) ==
                std::vector<disk_piece>({{means::transfer, 8192}}));
    assert_true(pieces_of(request_of(op::read, 4096, 512), large) ==
                std::vector<disk_piece>({{means::merge, 512}}));
}

struct stage {
    stage() {
        loop = std::move(*event_loop::create());
        queue = std::make_unique<disk_queue>(
            *loop, 8, [this](disk_request&, int error) { errors.push_back(error); });
        memory.reset(static_cast<std::byte*>(std::aligned_alloc(4096, disk_bytes)));
    }
    void wait_for(std::size_t count) {
        const instant limit = event_loop::clock() + 20 * second;
        while (errors.size() < count) {
            assert_true(event_loop::clock() < limit);
            loop->run_once(20 * millisecond);
        }
        for (const int error : errors) {
            assert_int_equal(error, 0);
        }
        errors.clear();
    }

    struct released {
        void operator()(std::byte* which) const noexcept { std::free(which); }
    };
    std::unique_ptr<event_loop> loop;
    std::unique_ptr<disk_queue> queue;
    std::vector<int> errors;
    std::unique_ptr<std::byte, released> memory;
};

// On a file in memory, detached at the end.
owned_fd loop_on(const owned_fd& file, std::uint32_t block) {
    const owned_fd control(::open("/dev/loop-control", O_RDWR | O_CLOEXEC));
    const int number = control.valid() ? ::ioctl(control.get(), LOOP_CTL_GET_FREE) : -1;
    owned_fd device(
        ::open(("/dev/loop" + std::to_string(number)).c_str(), O_RDWR | O_DIRECT | O_CLOEXEC));
    loop_config config = {};
    config.fd = static_cast<std::uint32_t>(file.get());
    config.block_size = block;
    config.info.lo_flags = LO_FLAGS_AUTOCLEAR;
    return device.valid() && ::ioctl(device.get(), LOOP_CONFIGURE, &config) == 0 ? std::move(device)
                                                                                 : owned_fd();
}

void small_writes_side_by_side_keep_their_neighbours(void**) {
    const owned_fd file(::memfd_create("disk", MFD_CLOEXEC));
    assert_int_equal(::ftruncate(file.get(), disk_bytes), 0);
    owned_fd device = loop_on(file, 4096);
    if (!device.valid()) {
        print_message("no loop device can be made here\n");
        skip();
    }
    stage on;
    disk_facts facts;
    facts.logical_block_bytes = 4096;
    backing_disk disk(std::move(device), facts);
    std::string expected(disk_bytes, '\0');
    std::mt19937 random(1);
    for (unsigned round = 0; round < 40; ++round) {
        // Side by side, none over another, as the replica does it.
        std::vector<disk_request> writes;
        std::uint64_t at = 512 * (random() % 64);
        while (writes.size() < 24) {
            const std::uint32_t size = 512 * (1 + random() % (random() % 8 == 0 ? 200 : 12));
            if (at + size > disk_bytes) {
                break;
            }
            const bool zeroes = random() % 4 == 0;
            std::byte* const from = on.memory.get() + at;
            std::memset(from, static_cast<int>('a' + random() % 26), size);
            expected.replace(at, size,
                             zeroes ? std::string(size, '\0')
                                    : std::string(reinterpret_cast<char*>(from), size));
            writes.push_back(request_of(zeroes ? op::write_zeroes : op::write, at, size, from));
            writes.back().fua = random() % 2 == 0;
            at += size + 512 * (random() % 3);
        }
        for (disk_request& one : writes) {
            on.queue->submit(one, disk);
        }
        on.wait_for(writes.size());
    }
    disk_request all = request_of(op::read, 0, disk_bytes, on.memory.get());
    on.queue->submit(all, disk);
    on.wait_for(1);
    assert_memory_equal(on.memory.get(), expected.data(), disk_bytes);
    disk_request part = request_of(op::read, 1536, 8192, on.memory.get());
    on.queue->submit(part, disk);
    on.wait_for(1);
    assert_memory_equal(on.memory.get(), expected.data() + 1536, 8192);
}

// The test is the process that discards: by making a hole in the file, or by refusing.
void what_the_disk_does_not_discard_is_zeroed(void**) {
    const owned_fd file(::memfd_create("disk", MFD_CLOEXEC));
    for (const int answer : {0, ENODATA, EOPNOTSUPP, -1}) {
        const std::string full(disk_bytes, 'x');
        assert_int_equal(::pwrite(file.get(), full.data(), disk_bytes, 0), disk_bytes);
        int pair[2] = {-1, -1};
        assert_int_equal(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), 0);
        owned_fd server(pair[1]);
        stage on;
        disk_facts facts;
        facts.discard_unit = 65536;
        backing_disk disk(owned_fd(::dup(file.get())), facts, owned_fd(pair[0]));
        disk_request requests[] = {request_of(op::discard, 4096, 262144),
                                   request_of(op::write_zeroes, 524288, 131072)};
        for (disk_request& one : requests) {
            on.queue->submit(one, disk);
        }
        unsigned asked = 0;
        while (on.errors.size() < 2) {
            on.loop->run_once(millisecond);
            discard_range range;
            if (answer == -1) {
                server.reset(); // it died
            } else if (::recv(server.get(), &range, sizeof range, MSG_DONTWAIT) == sizeof range) {
                ++asked;
                assert_int_equal(range.offset % 65536 + range.bytes % 65536, 0);
                if (answer == 0) {
                    assert_int_equal(::fallocate(file.get(),
                                                 FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                                                 static_cast<off_t>(range.offset),
                                                 static_cast<off_t>(range.bytes)),
                                     0);
                }
                assert_int_equal(::send(server.get(), &answer, sizeof answer, 0), sizeof answer);
            }
        }
        on.wait_for(2);
        assert_int_equal(asked, answer == 0 ? 2 : answer == -1 ? 0 : 1);
        std::string back(disk_bytes, '?');
        assert_int_equal(::pread(file.get(), back.data(), disk_bytes, 0), disk_bytes);
        std::string expected = full;
        expected.replace(4096, 262144, 262144, '\0').replace(524288, 131072, 131072, '\0');
        assert_true(back == expected);
    }
}

// The real process, on a device that can do it. When it is told to end it lets go of the disk
// first.
void the_keepers_process_frees_whole_units(void**) {
    keeper_settings settings;
    settings.resource = "r0";
    settings.log_target = "/dev/null";
    auto keeping = std::move(*keeper::start(settings, {}));
    const owned_fd file(::memfd_create("disk", MFD_CLOEXEC));
    const std::string full(disk_bytes, 'x');
    assert_int_equal(::write(file.get(), full.data(), disk_bytes), disk_bytes);
    owned_fd device = loop_on(file, 512);
    if (!device.valid()) {
        print_message("no loop device can be made here\n");
        skip();
    }
    stage on;
    keeping->run_on(*on.loop);
    int pair[2] = {-1, -1};
    assert_int_equal(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair), 0);
    owned_fd theirs(pair[1]);
    bool server_ended = false;
    keeping->call({"discard-server", {"disk"}, {device.get(), theirs.get()}},
                  [&](const keeper_answer& answer) { server_ended = answer.ok(); });
    theirs.reset();
    disk_facts facts;
    facts.discard_unit = 65536;
    backing_disk disk(std::move(device), facts, owned_fd(pair[0]));
    disk_request freed = request_of(op::discard, 4096, 262144);
    on.queue->submit(freed, disk);
    on.wait_for(1);
    struct stat what = {};
    assert_int_equal(::fstat(file.get(), &what), 0);
    assert_int_equal(what.st_blocks * 512, disk_bytes - 3 * 65536);
    bool closed = false;
    disk.close([&](const owned_fd& last, const owned_fd& discards) {
        keeping->call({"close-disk", {}, {last.get(), discards.get()}},
                      [&](const keeper_answer& answer) { closed = answer.ok(); });
    });
    const instant limit = event_loop::clock() + 20 * second;
    while (!closed || !server_ended) {
        assert_true(event_loop::clock() < limit);
        on.loop->run_once(20 * millisecond);
    }
    keeping.reset(); // before the loop
}

void a_discard_is_trusted_only_where_zeroes_are_guaranteed(void**) {
    std::string root = "/tmp/sysfs-XXXXXX";
    assert_non_null(::mkdtemp(root.data()));
    std::map<std::string, mapper_target> tables;
    const auto device = [&](const std::string& name, const std::vector<std::string>& below) {
        const std::filesystem::path made = root + "/" + name;
        std::filesystem::create_directories(made / "slaves");
        for (const std::string& each : below) {
            std::filesystem::create_symlink(std::filesystem::path(root) / each,
                                            made / "slaves" / each);
        }
        return freed_blocks_of(made / "", [&](const std::filesystem::path& of) {
            const auto found = tables.find(of.filename());
            return found != tables.end() ? std::vector{found->second}
                                         : std::vector<mapper_target>();
        });
    };
    const auto mapped = [&](const std::string& name, const mapper_target& target,
                            const std::vector<std::string>& below) {
        std::filesystem::create_directories(root + "/" + name + "/dm");
        tables[name] = target;
        return device(name, below);
    };
    using enum freed_blocks;
    const mapper_target thin{"thin", {"254:2", "1"}};
    assert_true(device("sda", {}) == are_undefined);
    assert_true(device("zd16", {}) == read_as_zeroes);
    assert_true(mapped("linear", {"linear", {"8:0", "0"}}, {"sda"}) == are_undefined);
    mapped("pool", {"thin-pool", {"254:0", "254:1", "128", "0", "0"}}, {"linear"});
    assert_true(mapped("thin", thin, {"pool"}) == read_as_zeroes);
    assert_true(device("md0", {"thin", "zd16"}) == read_as_zeroes);
    assert_true(mapped("clone", {"thin", {"254:2", "2", "230:16"}}, {"pool", "zd16"}) ==
                are_undefined);
    assert_true(mapped("cached", {"cache", {}}, {"thin"}) == are_undefined);
    mapped("tuned", {"thin-pool", {"254:0", "254:1", "128", "0", "1", "skip_block_zeroing"}},
           {"linear"});
    assert_true(mapped("in-tuned", thin, {"tuned"}) == change_when_allocated);
    assert_true(device("md1", {"thin", "in-tuned"}) == change_when_allocated);
    tables.erase("pool");
    assert_true(mapped("unread", thin, {"pool"}) == are_undefined);
    std::filesystem::remove_all(root);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(whole_units_are_discarded_and_the_rest_zeroed),
        cmocka_unit_test(parts_of_blocks_are_merged),
        cmocka_unit_test(small_writes_side_by_side_keep_their_neighbours),
        cmocka_unit_test(what_the_disk_does_not_discard_is_zeroed),
        cmocka_unit_test(the_keepers_process_frees_whole_units),
        cmocka_unit_test(a_discard_is_trusted_only_where_zeroes_are_guaranteed),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
