lockstep_room(daemon/cli/transfer
  SOURCES copy_record.cpp data_links.cpp file_tree.cpp
  DEPENDS kernel/base daemon/services/mounts daemon/base/process
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
