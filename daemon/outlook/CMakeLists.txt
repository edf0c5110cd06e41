lockstep_room(daemon/outlook
  SOURCES cluster_status.cpp outlook.cpp
  DEPENDS kernel/base
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
