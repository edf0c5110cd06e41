lockstep_room(daemon/settings
  SOURCES document.cpp secrets.cpp
  DEPENDS kernel/base agent/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
