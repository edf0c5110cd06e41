lockstep_room(kernel/replica/containers
  SOURCES
    buffer_pool.cpp interval_set.cpp
  DEPENDS kernel/base)
