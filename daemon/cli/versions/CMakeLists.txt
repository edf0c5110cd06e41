lockstep_room(daemon/cli/versions
  SOURCES collection.cpp installation.cpp private_view.cpp version_store.cpp
  DEPENDS kernel/base agent/config daemon/config
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
