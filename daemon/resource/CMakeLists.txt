lockstep_room(daemon/resource
  SOURCES address_wait.cpp engine_driver.cpp engine_orders.cpp explain.cpp local_relations.cpp
          local_resource.cpp local_resources.cpp node_situation.cpp planned_move.cpp resource_report.cpp resource_state.cpp service_control.cpp
          what_if.cpp
  DEPENDS kernel/base daemon/arbiter daemon/lockstepd/engines daemon/placement daemon/services/steps
          daemon/base/process daemon/config
  PRIVATE fmt::fmt)
