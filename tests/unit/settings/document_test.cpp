// The language of lockstep.conf: what is written is what is read, and what is wrong is named with
// its place.
#include <array>
#include <cstring>
#include <string>

#include "daemon/config/document.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::settings;

void words_blocks_quotes_and_comments(void**) {
    const auto read = parse_document("# first\n"
                                     "fencing { device \"left pdu\" { ip 10.0.0.1/24; } }\n"
                                     "say \"a \\\"b\\\" \\\\ {;#\" # the rest; is {not read\n"
                                     ";",
                                     "f");
    assert_true(read.has_value());
    assert_int_equal(read->size(), 2);
    const statement& fencing = read->at(0);
    assert_string_equal(fencing.where.c_str(), "f:2");
    assert_true(fencing.has_block);
    const statement& device = fencing.block.at(0);
    assert_string_equal(device.words.at(1).c_str(), "left pdu");
    assert_string_equal(value_of(device.block.at(0))->c_str(), "10.0.0.1/24");
    assert_string_equal(read->at(1).words.at(1).c_str(), "a \"b\" \\ {;#");
    assert_false(read->at(1).has_block);
}

void refused(const std::string& text, const char* by, const char* where) {
    const auto read = parse_document(text, "f");
    assert_false(read.has_value());
    if (std::strstr(read.error().what.c_str(), by) == nullptr) {
        fail_msg("%s: %s", text.c_str(), read.error().text().c_str());
    }
    assert_string_equal(read.error().where.c_str(), where);
}

void what_is_wrong_is_named_with_its_place(void**) {
    refused("a {\n b;\n", "not closed", "f:3");
    refused("a b\n", "does not end", "f:1");
    refused("a {\n b }", "does not end", "f:2");
    refused("\n}", "begins with a word", "f:2");
    refused("a;;", "begins with a word", "f:1");
    refused("a \"b\n\";", "quoted", "f:1");
    std::string deep;
    for (int each = 0; each <= depth_max; ++each) {
        deep += "a {";
    }
    refused(deep, "too deeply", "f:1");
}

void values_are_checked(void**) {
    const auto read =
        parse_document("on yes; off no; odd maybe; count 12; far 99; none; two a b;", "f");
    assert_true(read.has_value());
    assert_true(*flag_of(read->at(0)));
    assert_false(*flag_of(read->at(1)));
    assert_false(flag_of(read->at(2)).has_value());
    assert_int_equal(*number_of(read->at(3), 1, 20), 12);
    assert_false(number_of(read->at(4), 1, 20).has_value());
    assert_false(number_of(read->at(2), 1, 20).has_value());
    assert_false(value_of(read->at(5)).has_value());
    assert_false(value_of(read->at(6)).has_value());
    constexpr std::array<std::string_view, 2> known = {"count", "flag"};
    const auto typo = parse_document("conut 1;", "f");
    const error told = unknown_word(typo->at(0), known).value();
    assert_non_null(std::strstr(told.remedy.c_str(), "'count'"));
}

void a_file_that_is_not_there_is_empty(void**) {
    const auto none = read_document("/nonexistent/lockstep.conf");
    assert_true(none.has_value());
    assert_true(none->empty());
    assert_false(read_document("/").has_value());
}

void what_editors_and_web_pages_leave_behind_is_skipped_or_named(void**) {
    const auto marked = parse_document("\xef\xbb\xbfpromotion self;", "f");
    assert_string_equal(marked->at(0).name().c_str(), "promotion");
    refused("a {\n b\u00a0c;\n}", "a no-break space (U+00A0) stands here", "f:2");
    refused("a b\uff1b", "a full-width ';' (U+FF1B) stands here", "f:1");
    refused("say \u201cit\u201d;", "a typographic quote (U+201C) stands here", "f:1");
    // A name is what it is.
    const auto name = parse_document("mount /srv/l\u2019\u00e9quipe \"a\u00a0b\";", "f");
    assert_string_equal(name->at(0).words.at(1).c_str(), "/srv/l\u2019\u00e9quipe");
    assert_string_equal(name->at(0).words.at(2).c_str(), "a\u00a0b");
}

void a_huge_word_is_quoted_in_part(void**) {
    const std::string huge(15'000'000, 'a');
    for (const std::string& text : {huge + ";", "say \"" + huge + "\";", huge.substr(0, 5000)}) {
        const auto read = parse_document(text, "f");
        assert_false(read.has_value());
        assert_in_range(read.error().text().size(), 80, 300);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(words_blocks_quotes_and_comments),
        cmocka_unit_test(what_is_wrong_is_named_with_its_place),
        cmocka_unit_test(values_are_checked),
        cmocka_unit_test(a_huge_word_is_quoted_in_part),
        cmocka_unit_test(a_file_that_is_not_there_is_empty),
        cmocka_unit_test(what_editors_and_web_pages_leave_behind_is_skipped_or_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
