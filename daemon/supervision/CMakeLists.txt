lockstep_room(daemon/supervision
  SOURCES engine_supervisor.cpp messages.cpp path_quality.cpp
          probe_schedule.cpp recent_faults.cpp notice_queue.cpp responsive_group.cpp
          verdict_changes.cpp
  DEPENDS kernel/base kernel/control/protocol agent/status daemon/arbiter
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
