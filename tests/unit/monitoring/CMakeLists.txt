lockstep_test(monitoring_metrics_test SOURCES metrics_test.cpp DEPENDS agent/monitoring)
lockstep_test(monitoring_page_test SOURCES page_test.cpp DEPENDS agent/monitoring)
