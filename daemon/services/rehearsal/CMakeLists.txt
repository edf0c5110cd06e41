lockstep_room(daemon/services/rehearsal
  SOURCES record.cpp
  DEPENDS kernel/base
  LIBRARIES nlohmann_json::nlohmann_json
  PRIVATE fmt::fmt)
