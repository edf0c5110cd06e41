pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb>=2.0.5)

lockstep_room(agent/daemon_client
  SOURCES client.cpp legacy_channel.cpp request.cpp socket_channel.cpp
  DEPENDS kernel/base
  LIBRARIES tl::expected
  PRIVATE PkgConfig::LIBQB nlohmann_json::nlohmann_json)
