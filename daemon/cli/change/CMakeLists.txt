lockstep_room(daemon/cli/change
  SOURCES journal.cpp transaction.cpp
  DEPENDS kernel/base
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
