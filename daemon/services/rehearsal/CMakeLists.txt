lockstep_room(daemon/services/rehearsal
  SOURCES record.cpp
  DEPENDS kernel/base daemon/config
  LIBRARIES nlohmann_json::nlohmann_json
  PRIVATE fmt::fmt)
