pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb>=2.0.5)

lockstep_room(daemon/control
  SOURCES client.cpp request.cpp server.cpp
  DEPENDS kernel/base daemon/arbiter
  LIBRARIES PkgConfig::LIBQB tl::expected
  PRIVATE nlohmann_json::nlohmann_json)
