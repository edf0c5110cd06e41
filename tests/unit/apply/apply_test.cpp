// Versions of the configuration files: their bytes, their installation in a directory, and modes.
#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "daemon/cli/versions/installation.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep::apply;
namespace fs = std::filesystem;

struct node {
    node() { fs::create_directory(top + "/state"); }
    ~node() { fs::remove_all(top); }
    node(const node&) = delete;
    node& operator=(const node&) = delete;

    static std::string new_directory() {
        std::string path = fs::temp_directory_path() / "lockstep-apply-XXXXXX";
        return fs::canonical(::mkdtemp(path.data()));
    }
    // The number is also the id.
    version stored(std::uint64_t number, const std::map<std::string, std::string>& included) const {
        version made{number, number, number - 1, 0, "alpha", {}};
        made.files[roots.drbd] = {0644, "include \"d/*.res\";\n"};
        for (const auto& [name, text] : included) {
            made.files[top + "/d/" + name] = {0600, "# " + text};
        }
        assert_true(store.save(made).has_value());
        return made;
    }
    void installs(const version& wanted) const {
        assert_true(install(store, wanted.id, roots).has_value());
    }
    std::string text_of(const std::string& path) const {
        return read_stored_file(path).value().value_or(stored_file{}).content;
    }

    const std::string top = new_directory();
    const root_files roots{top + "/drbd.conf", top + "/lockstep.conf"};
    const version_store store{top + "/state"};
};

void a_version_survives_its_encoding_and_no_damage_passes(void**) {
    const version made{3,          9,       8,
                       1700000000, "alpha", {{"/etc/a", {0640, std::string("\xff\0x", 3)}}}};
    const std::string bytes = encode(made);
    assert_true(decode_version(bytes) == made);
    for (std::size_t at = 0; at < bytes.size(); ++at) {
        std::string damaged = bytes;
        damaged[at] ^= 1;
        assert_false(decode_version(damaged).has_value());
        assert_false(decode_version(bytes.substr(0, at)).has_value());
    }
    assert_false(decode_version(encode(version{1, 1, 0, 0, "", {{"/etc/../x", {}}}})).has_value());
    const version large{1, 1, 0, 0, "", {{"/x", {0, std::string(version_bytes_max, ' ')}}}};
    assert_true(decode_version(encode(large)).error().what.ends_with("the limit is 768 KiB"));
}

void an_installation_replaces_adds_and_removes_only_its_own_files(void**) {
    const node here;
    here.installs(here.stored(1, {{"a.res", "one"}, {"b.res", "one"}}));
    std::ofstream(here.top + "/d/own.res") << "# own";
    const version next = here.stored(2, {{"a.res", "two"}, {"c.res", "two"}});
    here.installs(next);
    file_set expected = next.files;
    expected[here.top + "/d/own.res"] = *read_stored_file(here.top + "/d/own.res").value();
    assert_true(collect(here.roots) == expected);
    assert_true(saved_edits(here.store, 2).empty());
}

void local_edits_are_copied_before_they_are_replaced_or_removed(void**) {
    const node here;
    here.installs(here.stored(1, {{"a.res", "one"}, {"b.res", "one"}}));
    for (const char* const name : {"/d/a.res", "/d/b.res"}) {
        std::ofstream(here.top + name) << "# edited";
    }
    here.installs(here.stored(2, {{"a.res", "two"}}));
    assert_int_equal(saved_edits(here.store, 2).size(), 2);
    for (const std::string& each : saved_edits(here.store, 2)) {
        assert_string_equal(here.text_of(here.store.copies_directory(2) + each).c_str(),
                            "# edited");
    }
}

// A directory in the place of a draft stops the installation at that file, as a crash would.
void an_interrupted_installation_is_completed(void**) {
    for (const char* const obstacle : {"/d/a.res.new", "/d/b.res.new", "/d/c.res.new"}) {
        const node here;
        here.installs(here.stored(1, {{"a.res", "one"}, {"b.res", "one"}, {"gone.res", "one"}}));
        const version next = here.stored(2, {{"a.res", "two"}, {"b.res", "two"}, {"c.res", "two"}});
        fs::create_directory(here.top + obstacle);
        assert_false(install(here.store, 2, here.roots).has_value());
        fs::remove(here.top + obstacle);
        assert_true(finish_installation(here.store, here.roots).has_value());
        assert_true(collect(here.roots) == next.files);
        assert_true(saved_edits(here.store, 2).empty());
    }
}

void ten_versions_are_kept_and_one_that_may_still_be_chosen(void**) {
    const node here;
    for (std::uint64_t number = 1; number <= 13; ++number) {
        here.stored(number, {});
    }
    assert_true(here.store.save({12, 99, 11}).has_value()); // it lost against the other 12
    here.store.prune(here.store.load(12).value());
    assert_int_equal(here.store.history(12).back().number, 3);
    assert_false(here.store.load(2) || here.store.load(99));
    assert_true(here.store.load(13).has_value());
}

void no_mode_is_widened_and_a_secret_is_for_root_only(void**) {
    const node here;
    here.installs(here.stored(1, {{"private.res", "one"}}));
    version next = here.stored(2, {});
    next.files[here.top + "/d/private.res"] = {0644, "# two"};
    next.files[here.top + "/d/public.res"] = {0644, "# shared-secret \"...\";"};
    next.files[here.roots.settings] = {0644, "a { test_passwd hunter2; }"};
    assert_true(here.store.save(next).has_value());
    here.installs(next);
    const file_set now = collect(here.roots).value();
    assert_int_equal(now.at(here.top + "/d/private.res").mode, 0600);
    assert_int_equal(now.at(here.top + "/d/public.res").mode, 0644);
    assert_int_equal(now.at(here.roots.settings).mode, 0600);
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(a_version_survives_its_encoding_and_no_damage_passes),
        cmocka_unit_test(an_installation_replaces_adds_and_removes_only_its_own_files),
        cmocka_unit_test(local_edits_are_copied_before_they_are_replaced_or_removed),
        cmocka_unit_test(an_interrupted_installation_is_completed),
        cmocka_unit_test(ten_versions_are_kept_and_one_that_may_still_be_chosen),
        cmocka_unit_test(no_mode_is_widened_and_a_secret_is_for_root_only),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
