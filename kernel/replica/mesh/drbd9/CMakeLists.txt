lockstep_room(kernel/replica/mesh/drbd9
  SOURCES
    busy_source.cpp comparison.cpp hearing.cpp links.cpp meeting.cpp primary.cpp proposals.cpp protocol.cpp
    resyncs.cpp secondary.cpp telling.cpp transactions.cpp
  DEPENDS kernel/replica/mesh/common)
