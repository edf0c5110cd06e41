lockstep_room(daemon/transfer
  SOURCES copy_record.cpp data_links.cpp file_tree.cpp
  DEPENDS kernel/base daemon/mounts daemon/process
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json)
