pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb)

lockstep_room(daemon/engines
  SOURCES disk_losses.cpp engine_commands.cpp event_stream.cpp
          resource_view.cpp
  DEPENDS kernel/base agent/status daemon/arbiter daemon/loop daemon/process
  LIBRARIES fmt::fmt PkgConfig::LIBQB)
