lockstep_room(daemon/resource
  SOURCES address_wait.cpp engine_driver.cpp outbox.cpp explain.cpp local_relations.cpp
          local_resource.cpp local_resources.cpp node_situation.cpp planned_move.cpp resource_report.cpp resource_state.cpp restored_faults.cpp service_control.cpp
          stop_escalation.cpp what_if.cpp
  DEPENDS agent/daemon_client daemon/config daemon/placement daemon/services/steps daemon/supervision
  PRIVATE fmt::fmt)
