lockstep_room(daemon/config
  SOURCES cluster_settings.cpp document.cpp ip_address.cpp relation_check.cpp resource_policy.cpp secrets.cpp
          service_settings.cpp version.cpp
  DEPENDS kernel/base agent/config daemon/arbiter
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
