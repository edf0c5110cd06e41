foreach(name IN ITEMS fuse_session loop_label nbd_listen nbd_negotiation nbd_session read_copies)
  lockstep_test(device_${name}
    SOURCES ${name}_test.cpp
    DEPENDS kernel/device
    LIBRARIES rapidcheck)
endforeach()

lockstep_test(device_allocation AS_SHIPPED
  SOURCES allocation_test.cpp ../../support/allocation_count.cpp DEPENDS kernel/device)
