lockstep_room(kernel/control/protocol
  SOURCES event.cpp json_fields.cpp line_buffer.cpp promotion.cpp reply.cpp request.cpp runtime_directory.cpp
          snapshot.cpp snapshot_json.cpp state_words.cpp
  DEPENDS kernel/base kernel/options kernel/state
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
