lockstep_room(daemon/resources
  SOURCES address_wait.cpp engine_driver.cpp engine_orders.cpp explain.cpp local_resource.cpp local_resources.cpp resource_policy.cpp
          cluster_placement.cpp local_demotion.cpp local_relations.cpp node_situation.cpp planned_move.cpp relation_check.cpp service_control.cpp
          what_if.cpp
  DEPENDS kernel/base daemon/arbiter daemon/engines daemon/placement daemon/promoter
          daemon/process daemon/settings
  PRIVATE fmt::fmt)
