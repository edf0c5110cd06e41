pkg_check_modules(COROSYNC REQUIRED IMPORTED_TARGET libcpg libquorum libcmap libcorosync_common)
pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb)

lockstep_room(daemon/cluster/corosync
  SOURCES device_connection.cpp membership.cpp outcome.cpp process_group.cpp settings_reader.cpp settings_watch.cpp
  DEPENDS kernel/base daemon/config daemon/base/loop
  LIBRARIES PkgConfig::LIBQB
  PRIVATE PkgConfig::COROSYNC fmt::fmt)
