lockstep_room(kernel/replica/api
  SOURCES
    outcome.cpp
  DEPENDS kernel/base kernel/options kernel/state kernel/replica/containers)
