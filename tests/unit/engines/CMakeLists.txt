lockstep_test(resource_view_test SOURCES resource_view_test.cpp DEPENDS daemon/lockstepd/engines)
lockstep_define_path(resource_view_test EVENT_FIXTURES tests/fixtures/events/)
lockstep_test(engines_disk_losses_test SOURCES disk_losses_test.cpp DEPENDS daemon/lockstepd/engines)
lockstep_test(engines_loop_test SOURCES loop_test.cpp DEPENDS daemon/lockstepd/engines)
