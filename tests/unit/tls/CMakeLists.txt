lockstep_test(tls_session_test SOURCES session_test.cpp DEPENDS kernel/tls kernel/base)
lockstep_define_path(tls_session_test CHAINS_SCRIPT tests/unit/tls/make_chains)
