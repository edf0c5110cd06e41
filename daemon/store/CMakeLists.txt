lockstep_room(daemon/store
  SOURCES file_replacement.cpp kept_file.cpp node_names.cpp state_directory.cpp
  DEPENDS kernel/base daemon/arbiter
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
