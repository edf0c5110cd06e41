pkg_check_modules(FUSE3 REQUIRED IMPORTED_TARGET fuse3)

lockstep_room(agent/divergence
  SOURCES discarded_image.cpp image_mount.cpp report.cpp
  DEPENDS agent/config agent/drbdsetup kernel/base kernel/format kernel/options kernel/state kernel/control/protocol
  PRIVATE fmt::fmt PkgConfig::FUSE3)

add_executable(lockstep-divergence main.cpp)
target_link_libraries(lockstep-divergence PRIVATE agent_divergence fmt::fmt)
install(TARGETS lockstep-divergence RUNTIME DESTINATION lib/lockstep)
