lockstep_room(agent/status
  SOURCES cluster_status.cpp event_lines.cpp event_reducer.cpp health.cpp verdict.cpp
          departure.cpp distant_copy.cpp overview.cpp pacemaker_tool.cpp quorum_outlook.cpp
          service_progress.cpp
  DEPENDS kernel/base kernel/options kernel/state kernel/control/protocol
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
