lockstep_room(daemon/lint
  SOURCES agents.cpp mistakes.cpp
  DEPENDS kernel/base agent/config daemon/fencing daemon/process daemon/promoter daemon/resources daemon/settings
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
