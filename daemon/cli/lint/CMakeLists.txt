lockstep_room(daemon/cli/lint
  SOURCES agents.cpp mistakes.cpp
  DEPENDS kernel/base agent/config daemon/fencing daemon/base/process daemon/services/steps daemon/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
