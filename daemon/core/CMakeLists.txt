lockstep_room(daemon/core
  SOURCES apply_commands.cpp cluster_faults.cpp cluster_health.cpp failover_timer.cpp fence_peer_calls.cpp
          fence_requests.cpp move_preview.cpp node_core.cpp node_notes.cpp pacemaker_refusal.cpp
          pending_requests.cpp placement_commands.cpp record_commands.cpp remote_orders.cpp
          request_router.cpp status.cpp task_relay.cpp version_follower.cpp
  DEPENDS agent/status daemon/resource
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
