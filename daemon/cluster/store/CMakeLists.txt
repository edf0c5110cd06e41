lockstep_room(daemon/cluster/store
  SOURCES kept_file.cpp node_names.cpp state_directory.cpp state_files.cpp
  DEPENDS kernel/base daemon/arbiter
  LIBRARIES tl::expected
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
