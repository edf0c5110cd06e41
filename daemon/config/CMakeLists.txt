lockstep_room(daemon/config
  SOURCES cluster_settings.cpp collection.cpp document.cpp installation.cpp ip_address.cpp private_view.cpp
          relation_check.cpp resource_policy.cpp secrets.cpp service_settings.cpp version.cpp
          version_store.cpp
  DEPENDS kernel/base agent/config daemon/arbiter
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
