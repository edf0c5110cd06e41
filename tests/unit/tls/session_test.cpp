// Two TLS sessions in memory, with certificates that the openssl program has made.
#include "kernel/tls/session.hpp"

#include <cstdlib>
#include <filesystem>
#include <initializer_list>

#include "kernel/base/text_file.hpp"
#include "unit/cmocka.hpp"

namespace {

using namespace lockstep;
using names = std::initializer_list<const char*>;

std::string directory = "/tmp/lockstep-chains-XXXXXX";

tls::file joined(names parts) {
    tls::file made;
    for (const char* each : parts) {
        made.path = directory + "/" + each;
        made.text += read_file_unchanged(made.path).value();
    }
    return made;
}

tls::credentials alpha_with(names truststore, names revocations = {}) {
    const tls::role_files role{joined({"alpha.crt", "middle.crt"}), joined({"alpha.key"}),
                               joined(truststore), joined(revocations)};
    return tls::load_credentials({role, role}).value();
}

// The first error of either side; empty if both are established.
std::string shake_hands(tls::session& client, tls::session& server) {
    for (int round = 0; round < 4; ++round) {
        for (const auto& [from, to] : {std::pair(&server, &client), std::pair(&client, &server)}) {
            const std::vector<std::byte> sent = std::exchange(from->output(), {});
            const_byte_span rest = sent;
            if (const result<> done = to->is_established() ? result<>() : to->handshake(rest);
                !done) {
                return done.error().what;
            }
        }
    }
    return client.is_established() && server.is_established() ? "" : "unfinished";
}

std::string refusal_with(names truststore, names revocations = {}) {
    const tls::credentials own = alpha_with(truststore, revocations);
    tls::session client(own, true, "alpha");
    tls::session server(own, false, "alpha");
    return shake_hands(client, server);
}

void an_intermediate_ca_may_be_the_only_trusted_one(void**) {
    assert_true(refusal_with({"root.crt"}).empty());
    assert_true(refusal_with({"middle.crt"}).empty());
    assert_true(refusal_with({"middle.crt"}, {"middle.crl"}).empty());
}

void a_revoked_intermediate_ca_is_refused(void**) {
    assert_true(refusal_with({"root.crt"}, {"middle.crl", "root.crl"}).empty());
    assert_true(refusal_with({"root.crt"}, {"middle.crl"}).empty());
    assert_true(refusal_with({"root.crt"}, {"middle.crl", "middle-revoked.crl"})
                    .ends_with("certificate revoked"));
    assert_true(refusal_with({"root.crt", "middle.crt"}, {"middle.crl", "middle-revoked.crl"})
                    .ends_with("certificate revoked"));
    assert_true(
        refusal_with({"root.crt"}, {"root.crl"}).ends_with("unable to get certificate CRL"));
}

// Each record adds 22 bytes, and a KeyUpdate is a record of 5 bytes.
std::size_t key_updates_in_ten_records(tls::session& from, tls::session& to) {
    constexpr std::size_t overhead = 22;
    for (unsigned number = 0; number < 10; ++number) {
        const auto text = static_cast<std::byte>(number);
        assert_true(from.encrypt({&text, 1}).has_value());
    }
    const std::vector<std::byte> sent = std::exchange(from.output(), {});
    const_byte_span rest = sent;
    for (unsigned number = 0; number < 10; ++number) {
        std::byte text{};
        assert_int_equal(to.decrypt(rest, {&text, 1}).value(), 1);
        assert_int_equal(std::to_integer<unsigned>(text), number);
    }
    return (sent.size() - 10 * (overhead + 1)) / (overhead + 5);
}

void keys_change_only_if_both_sides_announce_it(void**) {
    const tls::credentials own = alpha_with({"root.crt"});
    for (const auto& [of_client, of_server] :
         {std::pair(3U, 3U), std::pair(3U, 0U), std::pair(0U, 3U)}) {
        tls::session client(own, true, "alpha", of_client);
        tls::session server(own, false, "alpha", of_server);
        assert_true(shake_hands(client, server).empty());
        assert_int_equal(key_updates_in_ten_records(client, server),
                         of_client == of_server ? 3 : 0);
        assert_int_equal(key_updates_in_ten_records(server, client),
                         of_client == of_server ? 3 : 0);
    }
}

void tlshd_conf_may_have_any_line_ends(void**) {
    for (const std::string end : {"\n", "\r\n", "\r"}) {
        std::string text = "[authenticate.client]";
        text.append(end).append("x509.certificate=/own.crt").append(end);
        assert_true(tls::parse_tlshd_config({"tlshd.conf", text}).value().client.certificate.path ==
                    "/own.crt");
        assert_true(tls::parse_tlshd_config({"tlshd.conf", text + "wrong"})
                        .error()
                        .text()
                        .find("tlshd.conf:3") != std::string::npos);
    }
}

} // namespace

int main() {
    if (::mkdtemp(directory.data()) == nullptr ||
        std::system((CHAINS_SCRIPT " " + directory + " >/dev/null 2>&1").c_str()) != 0) {
        return 1;
    }
    const CMUnitTest tests[] = {
        cmocka_unit_test(an_intermediate_ca_may_be_the_only_trusted_one),
        cmocka_unit_test(a_revoked_intermediate_ca_is_refused),
        cmocka_unit_test(keys_change_only_if_both_sides_announce_it),
        cmocka_unit_test(tlshd_conf_may_have_any_line_ends),
    };
    const int failed = cmocka_run_group_tests(tests, nullptr, nullptr);
    std::error_code ignored;
    std::filesystem::remove_all(directory, ignored);
    return failed;
}
