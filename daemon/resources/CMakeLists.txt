lockstep_room(daemon/resources
  SOURCES address_wait.cpp engine_driver.cpp engine_orders.cpp explain.cpp local_resource.cpp local_resources.cpp resource_policy.cpp
          planned_move.cpp
  DEPENDS kernel/base daemon/arbiter daemon/engines daemon/placement daemon/promoter
          daemon/process daemon/settings
  PRIVATE fmt::fmt)
