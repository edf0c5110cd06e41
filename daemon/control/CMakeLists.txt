pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb>=2.0.5)

lockstep_room(daemon/control
  SOURCES client.cpp clients.cpp legacy_channel.cpp legacy_listener.cpp request.cpp server.cpp
          socket_channel.cpp socket_listener.cpp
  DEPENDS kernel/base daemon/arbiter daemon/loop
  LIBRARIES PkgConfig::LIBQB tl::expected
  PRIVATE nlohmann_json::nlohmann_json)
