pkg_check_modules(LIBMOUNT REQUIRED IMPORTED_TARGET mount)
lockstep_room(daemon/services/mounts
  SOURCES file_system_state.cpp mount_table.cpp processes.cpp
  DEPENDS kernel/base agent/freeze
  LIBRARIES tl::expected
  PRIVATE fmt::fmt PkgConfig::LIBMOUNT)

add_executable(lockstep-unmount device_sync.cpp main.cpp mount_removal.cpp)
target_link_libraries(lockstep-unmount PRIVATE daemon_services_mounts fmt::fmt)
lockstep_room_options(lockstep-unmount)
install(TARGETS lockstep-unmount RUNTIME DESTINATION lib/lockstep)
