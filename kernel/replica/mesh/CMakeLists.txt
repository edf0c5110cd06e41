foreach(layer IN ITEMS common native drbd9)
  add_subdirectory(${layer})
endforeach()

lockstep_room(kernel/replica/mesh
  SOURCES
    command_rules.cpp disk_rules.cpp link_rules.cpp plane.cpp read_rules.cpp state_rules.cpp status.cpp
    sync_rules.cpp write_rules.cpp
  DEPENDS kernel/replica/mesh/native kernel/replica/mesh/drbd9)
