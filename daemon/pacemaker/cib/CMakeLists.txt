lockstep_room(daemon/pacemaker/cib
  SOURCES cibadmin.cpp configuration.cpp definitions.cpp duration.cpp peer_constraint.cpp
  DEPENDS kernel/base daemon/base/process daemon/base/xml
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
