lockstep_test(settings_document_test SOURCES document_test.cpp DEPENDS daemon/settings)
lockstep_test(secrets_test SOURCES secrets_test.cpp DEPENDS daemon/settings)
lockstep_define_path(secrets_test CONF conf)
