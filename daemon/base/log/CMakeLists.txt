lockstep_room(daemon/base/log
  SOURCES log.cpp
  DEPENDS kernel/base daemon/base/process
  PRIVATE fmt::fmt)
