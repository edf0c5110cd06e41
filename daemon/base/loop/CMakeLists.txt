pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb)

lockstep_room(daemon/base/loop
  SOURCES background_call.cpp deferred_calls.cpp descriptor.cpp descriptor_set.cpp timer.cpp
  DEPENDS kernel/base
  LIBRARIES PkgConfig::LIBQB)
