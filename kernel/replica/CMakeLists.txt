# Each layer is a target that can include only the layers that it depends on.
foreach(layer IN ITEMS containers api core machinery pair mesh)
  add_subdirectory(${layer})
endforeach()

lockstep_room(kernel/replica
  SOURCES
    assembly.cpp peer_handle.cpp resource.cpp
    commands/commands.cpp commands/option_checks.cpp commands/peer_set.cpp commands/status_view.cpp
  DEPENDS kernel/replica/pair kernel/replica/mesh)
