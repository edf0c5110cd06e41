pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb>=2.0.5)

lockstep_room(daemon/lockstepd/control
  SOURCES clients.cpp legacy_listener.cpp server.cpp socket_listener.cpp
  DEPENDS kernel/base agent/daemon_client daemon/base/loop
  LIBRARIES PkgConfig::LIBQB tl::expected)
