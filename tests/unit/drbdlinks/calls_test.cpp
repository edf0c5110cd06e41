// The language of drbdlinks.conf: what Python would have called is what is read, and what only a
// program could mean is refused with its place and the way out.
#include <cstring>
#include <string>

#include "agent/drbdlinks/calls.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::drbdlinks;

std::string text_of(const value& one) {
    if (const auto* text = std::get_if<std::string>(&one)) {
        return *text;
    }
    const long* number = std::get_if<long>(&one);
    return number == nullptr ? "None" : std::to_string(*number);
}

// As NAME(value,name=value)@PLACE, one after the other.
std::string told(const std::string& text) {
    const auto read = parse_calls(text, "f");
    if (!read) {
        return read.error().text();
    }
    std::string out;
    for (const call& each : *read) {
        out += each.name + "(";
        for (const argument& one : each.arguments) {
            out += (one.name.empty() ? "" : one.name + "=") + text_of(one.given) + ",";
        }
        out += ")@" + each.where + " ";
    }
    return out;
}

void expect(const std::string& text, const char* expected) {
    assert_string_equal(told(text).c_str(), expected);
}

void calls_are_read_as_python_reads_them(void**) {
    expect("", "");
    expect("# nothing\n\n   \n", "");
    expect("debug()\n", "debug()@f:1 ");
    expect("\xef\xbb\xbf"
           "debug(1) # on\r\nselinux ( 0 , )\r\n",
           "debug(1,)@f:1 selinux(0,)@f:2 ");
    expect("mountpoint('/mnt', shared = 1)", "mountpoint(/mnt,shared=1,)@f:1 ");
    expect("link(\n  '/a', # here\n  '/b'\n)\nlink('/c')", "link(/a,/b,)@f:1 link(/c,)@f:5 ");
    expect("debug(1); debug(0);\ndebug(\\\n2)", "debug(1,)@f:1 debug(0,)@f:1 debug(2,)@f:2 ");
    expect("f(True, False, None, -3, x=None)", "f(1,0,None,-3,x=None,)@f:1 ");
}

void strings_are_those_of_python(void**) {
    expect(R"(f("it's", 'a"b', 'a\'b', "\\ \t"))", "f(it's,a\"b,a'b,\\ \t,)@f:1 ");
    expect(R"(f('/a' '/b', r'\n', '\d', u'x'))", "f(/a/b,\\n,\\d,x,)@f:1 ");
    expect("'''for later:\nlink('/x')\n'''\nf('''a\nb''')", "f(a\nb,)@f:4 ");
    expect("f('#(;)', '$(reboot)`')", "f(#(;),$(reboot)`,)@f:1 ");
}

void refused(const std::string& text, const char* by, const char* where) {
    const auto read = parse_calls(text, "f");
    assert_false(read.has_value());
    if (std::strstr(read.error().text().c_str(), by) == nullptr) {
        fail_msg("%s: %s", text.c_str(), read.error().text().c_str());
    }
    assert_string_equal(read.error().where.c_str(), where);
    assert_int_equal(read.error().code, 1);
}

void programs_are_refused_with_the_way_out(void**) {
    refused("import os\n", "not run as a program", "f:1");
    refused("\nfor x in ['a']:\n  link(x)", "write each call out", "f:2");
    refused("base = '/srv'\n", "write each call out", "f:1");
    refused("link('/a' + x)\n", "not run as a program", "f:1");
    refused("link(x)", "Put it in quotes", "f:1");
    refused("link('/a')\nlink(os.path.join('a'))", "Put it in quotes", "f:2");
    refused("os.system('reboot')", "write each call out", "f:1");
    refused("debug(1) debug(1)", "after the end of a call", "f:1");
}

void slips_are_named_with_their_place(void**) {
    refused("link('/a'\n\n", "')'", "f:3");
    refused("\nlink('/a)\n", "not closed", "f:2");
    refused("link('''/a)\n", "not closed", "f:1");
    refused("link(,)", "a string or a number was expected", "f:1");
    refused("debug(1.5)", "decimal", "f:1");
    refused("debug(99999999999999999999)", "decimal", "f:1");
    refused("link(dest='/a', '/b')", "without a name", "f:1");
    refused("link('\\x41')", "the character itself", "f:1");
    refused(std::string("link('a\0b')", 11), "zero byte", "f:1");
}

void characters_that_only_look_like_others_are_named(void**) {
    refused("debug(1)\nlink(\u2018/a\u2019)", "a typographic quote (U+2018) stands here", "f:2");
    refused("link('/a'\uff09", "type ) instead", "f:1");
    refused("link('/a',\u00a0'/b')", "a no-break space", "f:1");
    expect("link('\u2018a')", "link(\u2018a,)@f:1 ");
}

void a_huge_word_is_quoted_in_part(void**) {
    const std::string huge(15'000'000, 'a');
    for (const std::string& text :
         {huge, "link(" + huge + ")", "link() " + huge, "link('" + huge + "')"}) {
        assert_in_range(told(text).size(), 80, 600);
    }
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(calls_are_read_as_python_reads_them),
        cmocka_unit_test(strings_are_those_of_python),
        cmocka_unit_test(a_huge_word_is_quoted_in_part),
        cmocka_unit_test(programs_are_refused_with_the_way_out),
        cmocka_unit_test(slips_are_named_with_their_place),
        cmocka_unit_test(characters_that_only_look_like_others_are_named),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
