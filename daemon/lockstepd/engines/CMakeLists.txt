pkg_check_modules(LIBQB REQUIRED IMPORTED_TARGET libqb)

lockstep_room(daemon/lockstepd/engines
  SOURCES disk_losses.cpp engine_commands.cpp event_stream.cpp
          resource_view.cpp
  DEPENDS kernel/base agent/status daemon/arbiter daemon/base/loop daemon/base/process
  LIBRARIES fmt::fmt PkgConfig::LIBQB)
