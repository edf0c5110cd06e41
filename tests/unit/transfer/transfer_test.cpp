// The links that a server's paths need, and what becomes of an earlier copy.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "daemon/cli/transfer/copy_record.hpp"
#include "daemon/cli/transfer/data_links.hpp"
#include "daemon/cli/transfer/file_tree.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::transfer;
namespace fs = std::filesystem;

// All paths of its functions lie below a temporary directory.
class tree {
public:
    tree() { assert_non_null(::mkdtemp(root_.data())); }
    tree(const tree&) = delete;
    tree& operator=(const tree&) = delete;
    ~tree() {
        std::error_code ignored;
        fs::remove_all(root_, ignored);
    }

    std::string at(const std::string& path) const { return root_ + path; }
    void directory(const std::string& path) const { fs::create_directories(at(path)); }
    void link(const std::string& path, const std::string& target) const {
        fs::create_directories(fs::path(at(path)).parent_path());
        fs::create_symlink(target.starts_with('/') ? at(target) : target, at(path));
    }

    std::string links(std::vector<std::string> paths) const {
        for (std::string& each : paths) {
            each = at(each);
        }
        std::string text;
        for (const std::string& each : links_for(paths, at("/srv/a"))) {
            text += (text.empty() ? "" : " ") + each.substr(root_.size());
        }
        return text;
    }

private:
    std::string root_ = fs::canonical(fs::temp_directory_path()) / "transfer-XXXXXX";
};

void no_link_lies_within_another_or_below_the_mount(void**) {
    const tree it;
    it.directory("/lib/db/main");
    assert_string_equal(
        it.links({"/lib/db/main", "/etc/db/", "/lib/db", "/lib/db2", "/srv/a/share"}).c_str(),
        "/etc/db /lib/db /lib/db2");
    assert_string_equal(it.links({"/lib/db", "/lib/db/main/../../logs"}).c_str(),
                        "/lib/db /lib/logs");
}

void the_target_of_each_copied_symbolic_link_moves_too(void**) {
    const tree it;
    it.link("/lib/db", "/data/db");
    it.link("/data/db/wal", "../../fast/wal");
    it.link("/data/db/spaces", "/big");
    it.directory("/big/one");
    assert_string_equal(it.links({"/lib/db"}).c_str(), "/lib/db /data/db");
    assert_string_equal(it.links({"/lib/db/wal", "/lib/db/spaces/one", "/lib/db"}).c_str(),
                        "/lib/db /fast/wal /big/one /data/db");
}

void a_symbolic_link_above_the_data_stays(void**) {
    const tree it;
    it.link("/data", "/mnt/big");
    it.directory("/mnt/big/db/wal");
    assert_string_equal(it.links({"/data/db", "/mnt/big/db/wal"}).c_str(), "/data/db");
}

void a_link_that_is_up_and_a_loop_give_themselves(void**) {
    const tree it;
    it.link("/db", "/srv/a/db");
    it.link("/loop", "loop");
    assert_string_equal(it.links({"/db", "/db/main", "/loop"}).c_str(), "/db /loop");
}

void what_a_node_needs_cannot_move(void**) {
    for (const char* const each :
         {"/", "/etc", "/var/lib", "/var/log", "/dev/vg/lun", "/srv", "/a'b", "/a\nb"}) {
        assert_false(check_name(each, "/srv/a").has_value());
    }
    for (const char* const each : {"/etc/db", "/var/log/mysql", "/srv/ab", "/data/two words"}) {
        assert_true(check_name(each, "/srv/a").has_value());
    }
    assert_false(check_mounts("/proc").has_value());
}

void a_copy_has_the_fingerprint_of_its_original_until_either_changes(void**) {
    const tree it;
    it.directory("/one/sub");
    std::ofstream(it.at("/one/sub/file")) << "text";
    // NOLINTNEXTLINE(concurrency-mt-unsafe): the test has one thread
    assert_int_equal(std::system(("cp -a " + it.at("/one") + " " + it.at("/other")).c_str()), 0);
    const file_tree original = measure_tree(it.at("/one"));
    assert_int_equal(original.files, 3);
    assert_int_equal(measure_tree(it.at("/other")).fingerprint, original.fingerprint);
    std::ofstream(it.at("/other/sub/file"), std::ios::app) << "more";
    assert_int_not_equal(measure_tree(it.at("/other")).fingerprint, original.fingerprint);
    assert_int_equal(measure_tree(it.at("/none")).files, 0);
}

void only_a_copy_that_nothing_has_used_is_replaced(void**) {
    const fingerprints then = {{"/a", 1}, {"/b", 2}};
    const fingerprints changed = {{"/a", 1}, {"/b", 3}};
    const copy_record finished = decode_copy_record(encode({then, then, false})).value();
    const copy_record interrupted = decode_copy_record(encode({then, then, true})).value();
    assert_true(action_for({}, then, {}) == copy_action::copy);
    assert_true(action_for({}, then, then) == copy_action::refuse);
    assert_true(action_for(finished, changed, then) == copy_action::copy);
    assert_true(action_for(finished, changed, {{"/a", 1}}) == copy_action::copy);
    assert_true(action_for(finished, then, changed) == copy_action::refuse);
    assert_true(action_for(interrupted, then, changed) == copy_action::resume);
    assert_true(action_for(interrupted, then, {{"/b", 3}}) == copy_action::refuse);
    assert_true(action_for(interrupted, changed, changed) == copy_action::refuse);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(no_link_lies_within_another_or_below_the_mount),
        cmocka_unit_test(the_target_of_each_copied_symbolic_link_moves_too),
        cmocka_unit_test(a_symbolic_link_above_the_data_stays),
        cmocka_unit_test(a_link_that_is_up_and_a_loop_give_themselves),
        cmocka_unit_test(what_a_node_needs_cannot_move),
        cmocka_unit_test(a_copy_has_the_fingerprint_of_its_original_until_either_changes),
        cmocka_unit_test(only_a_copy_that_nothing_has_used_is_replaced),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
