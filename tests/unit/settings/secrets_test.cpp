// What is taken for a secret, and what is not.
#include <cstring>
#include <filesystem>

#include "daemon/config/document.hpp"
#include "daemon/config/secrets.hpp"
#include "kernel/base/text_file.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using namespace lockstep::settings;

void secrets_are_masked_wherever_they_stand(void**) {
    for (const char* const text : {
             R"(net { shared-secret "hun;ter}2"; })",
             "shared-secret\n  hunter2;",
             "passwd hunter2;",
             R"("password" "hunter2";)",
             "# old Password: hunter2",
             R"(# shared-secret "hunter 2";)",
             "api_key hunter2;",
             "test_passwd hunter2;",
             "passphrase hunter2;",
             "credentials hunter2;",
             "hexadecimal_kg hunter2;",
             "password=hunter2;",
             R"(password="hunter2";)",
             "password = hunter2;",
             "password hun;ter2;",
             "password hun#ter2;",
             "password 'hun ter2';",
             "username me password hunter2;",
             "unit a\n password hunter2;",
             "mount //a/b /c cifs user=me,password=hunter2;",
             R"(start "mysql --password=\"a\" hunter2";)",
             R"(start "MYSQL_PWD=hunter2 mysql";)",
             R"(start "server --token hunter2";)",
             R"(check "/usr/bin/mysql -u me -phunter2";)",
             R"(check "curl -fsS -u me:hunter2 http://localhost/";)",
             R"(check "redis-cli -a hunter2 ping";)",
             R"(check "curl -H 'Authorization: Bearer hunter2' localhost";)",
             R"(check "smbclient -L localhost -U me%hunter2";)",
             R"(notify command "curl https://me:hunter2@example.org/";)",
             R"(notify command "curl https://me:hun/ter2@example.org/";)",
             R"(notify command "curl https://hooks.example.org/services/T0/B0/hunter2";)",
             R"(notify command "curl https://example.org/ping/0123456789abcdef-hunter2";)",
             R"(notify command "curl https://example.org/?a=1&token=hunter2";)",
             "url postgres://me:hunter2@db/x;",
             R"(shared-secret "hunter2)",
         }) {
        const masked_text masked = mask_secrets(std::string(text) + "\n;\nport 7;\n");
        if (masked.text.find("ter") != std::string::npos || masked.secrets.empty() ||
            !masked.text.ends_with("\n;\nport 7;\n")) {
            fail_msg("%s became %s", text, masked.text.c_str());
        }
    }
}

void other_edits_stay_visible(void**) {
    for (const char* const plain : {
             R"(command keeper { start "monkey"; } # authors)",
             R"(start "token-server --data /srv";)",
             "resource auth { after auth wiki; with token-store; }",
             "command secret-store { unit token.service; }",
             "password_script /usr/local/bin/get; identity_file /root/key;",
             R"(check "grep -q www /etc/passwd && mkdir -p /run/a";)",
             R"-(check "PGPASSWORD=$(cat /etc/a) psql --no-password -c 'select 1'";)-",
             R"(check "curl -fsS http://127.0.0.1:8080/users/a@b ssh://git@host/a";)",
             R"(check "mariadb-admin ping && mkdir -p /run/a";)",
             R"(# node a { password "..."; } })",
             "token_lifetime = 3600; password_min_length 8; auth_timeout=5;",
         }) {
        assert_string_equal(mask_secrets(plain).text.c_str(), plain);
        assert_false(has_secret(plain));
    }
}

void prose_is_masked_but_restricts_no_file(void**) {
    for (const char* const text : {"# the password is hunter2", "# root pw hunter2",
                                   "# login of the board: admin/hunter2"}) {
        assert_null(std::strstr(mask_secrets(text).text.c_str(), "hunter2"));
        assert_false(has_secret(text));
    }
}

void no_shipped_file_seems_to_have_a_secret(void**) {
    for (const char* const name : {"lockstep.conf", "drbd.conf", "drbd.d/global_common.conf"}) {
        assert_false(has_secret(read_file_unchanged(std::filesystem::path(CONF) / name).value()));
    }
}

void an_error_quotes_no_secret(void**) {
    for (const char* const text : {"password=hunter2;", "password x;hunter2;", "password x;hunter2",
                                   "PASSWORD=hunter2", "pwd:hunter2;"}) {
        const auto read = parse_document(text, "f").and_then(
            [](const std::vector<statement>& all) { return value_of(all.back()); });
        const std::string said = without_secrets(read.error(), text).text();
        if (said.find("hunter2") != std::string::npos || said.find("***") == std::string::npos) {
            fail_msg("%s", said.c_str());
        }
    }
    assert_string_equal(
        hide_secrets("f:1: ';' expected, but got 'horse'", mask_secrets("secret a horse;").secrets)
            .c_str(),
        "f:1: ';' expected, but got '***'");
}

} // namespace

int main() {
    const CMUnitTest tests[] = {
        cmocka_unit_test(secrets_are_masked_wherever_they_stand),
        cmocka_unit_test(other_edits_stay_visible),
        cmocka_unit_test(prose_is_masked_but_restricts_no_file),
        cmocka_unit_test(no_shipped_file_seems_to_have_a_secret),
        cmocka_unit_test(an_error_quotes_no_secret),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
