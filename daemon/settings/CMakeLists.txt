lockstep_room(daemon/settings
  SOURCES document.cpp ip_address.cpp secrets.cpp
  DEPENDS kernel/base agent/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
