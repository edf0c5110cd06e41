lockstep_room(daemon/apply
  SOURCES collection.cpp installation.cpp private_view.cpp version.cpp version_store.cpp
  DEPENDS kernel/base agent/config daemon/resources daemon/settings
  PRIVATE fmt::fmt)
