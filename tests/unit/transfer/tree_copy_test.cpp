// A copy in passes, judged by tar and diff.
#include "daemon/cli/transfer/tree_copy.hpp"

#include <fcntl.h>
#include <sys/mman.h>

#include <cstdlib>
#include <filesystem>

#include "kernel/base/owned_fd.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;

class trees {
public:
    explicit trees(std::set<std::string> excluded = {}) : copy_(std::move(excluded)) {
        assert_non_null(::mkdtemp(root_.data()));
        shell("mkdir from");
    }
    trees(const trees&) = delete;
    trees& operator=(const trees&) = delete;
    ~trees() {
        std::error_code ignored;
        std::filesystem::remove_all(root_, ignored);
    }

    std::string at(const std::string& path) const { return root_ + "/" + path; }
    void shell(const std::string& script) const {
        // NOLINTNEXTLINE(concurrency-mt-unsafe,cert-env33-c): the script is the test's own
        assert_int_equal(std::system(("set -e; cd " + root_ + "; " + script).c_str()), 0);
    }
    result<> pass(const transfer::tree_copy::progress& report = [](auto) { return result<>{}; }) {
        return copy_.run_pass(at("from"), at("to"), report);
    }
    void expect_equal_after_pass() {
        assert_true(pass().has_value());
        shell("for side in from to; do tar -C $side --sort=name -cf $side.tar .; done; "
              "cmp from.tar to.tar");
    }

private:
    std::string root_ = std::filesystem::temp_directory_path() / "tree-copy-XXXXXX";
    transfer::tree_copy copy_;
};

void each_kind_of_change_reaches_the_copy(void**) {
    trees it;
    it.shell("cd from; mkdir -p d/e; head -c 3M /dev/urandom >d/big; echo a >d/e/a; ln d/e/a hard; "
             "ln -s /nowhere soft; mkfifo pipe; truncate -s 8M holes; chmod 2750 d; echo b >b");
    it.expect_equal_after_pass();
    it.shell("test $(stat -c %b to/holes) -lt 100");
    for (const char* const change :
         {"echo x | dd of=d/big bs=1 seek=2000000 conv=notrunc status=none",
          "touch -r b was; echo c >b; touch -r was b", "truncate -s 1000000 d/big",
          "fallocate -p -l 512K d/big", "rm hard; echo other >hard", "ln -f b hard",
          "mv d/e/a t; mv b d/e/a; mv t b", "rm -r d/e; echo file >d/e", "rm b; mkdir b",
          "ln -sfn d soft; chmod 400 d/big"}) {
        it.shell(std::string("cd from; ") + change);
        it.expect_equal_after_pass();
    }
}

// Such a file is compared by several threads, in more than one round.
void each_change_of_a_large_file_reaches_the_copy(void**) {
    trees it;
    it.shell("seq 17000000 >from/large");
    it.expect_equal_after_pass();
    for (const char* const change :
         {"for at in 0 1048575 9437184 134217727 134217728 141000000; do "
          "printf x | dd of=large bs=1 seek=$at conv=notrunc status=none; done",
          "truncate -s 20972000 large", "seq 1000000 >>large", "fallocate -p -o 3M -l 2M large"}) {
        it.shell(std::string("cd from; ") + change);
        assert_true(it.pass().has_value());
        it.shell("cmp from/large to/large");
    }
}

// Only the first write to a page changes the file's times.
void a_write_through_a_mapping_is_not_missed(void**) {
    trees it;
    it.shell("truncate -s 4096 from/mapped");
    const owned_fd file(::open(it.at("from/mapped").c_str(), O_RDWR | O_CLOEXEC));
    auto* const page = static_cast<char*>(
        ::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED, file.get(), 0));
    for (const char each : {'a', 'b'}) {
        *page = each;
        it.expect_equal_after_pass();
    }
    ::munmap(page, 4096);
}

void excluded_paths_stay_and_an_error_ends_the_pass(void**) {
    trees it({"/own"});
    it.shell("mkdir to; echo 1 >from/own; echo 2 >to/own; echo 3 >to/stale; echo 4 >from/new");
    assert_false(it.pass([](auto) -> result<> { return (fail)("stop"); }).has_value());
    assert_true(it.pass().has_value());
    it.shell("test \"$(cat to/* | xargs)\" = '4 2'");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_change_reaches_the_copy),
        cmocka_unit_test(each_change_of_a_large_file_reaches_the_copy),
        cmocka_unit_test(a_write_through_a_mapping_is_not_missed),
        cmocka_unit_test(excluded_paths_stay_and_an_error_ends_the_pass),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
