lockstep_test(settings_document_test SOURCES document_test.cpp DEPENDS daemon/config)
lockstep_test(secrets_test SOURCES secrets_test.cpp DEPENDS daemon/config)
lockstep_define_path(secrets_test CONF conf)
