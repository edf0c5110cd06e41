pkg_check_modules(FUSE3 REQUIRED IMPORTED_TARGET fuse3)

lockstep_room(agent/snapshot
  SOURCES image_mount.cpp image_server.cpp snapshot.cpp undo_image.cpp
  DEPENDS agent/drbdsetup kernel/base kernel/format kernel/control/protocol
  PRIVATE fmt::fmt PkgConfig::FUSE3)

add_executable(lockstep-snapshot command_tree.cpp main.cpp)
target_link_libraries(lockstep-snapshot PRIVATE agent_snapshot CLI11::CLI11 fmt::fmt)
install(TARGETS lockstep-snapshot RUNTIME DESTINATION lib/lockstep)
