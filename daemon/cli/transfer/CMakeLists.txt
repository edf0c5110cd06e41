pkg_check_modules(XXHASH_LIBRARY REQUIRED IMPORTED_TARGET libxxhash>=0.8)

lockstep_room(daemon/cli/transfer
  SOURCES block_digests.cpp copy_record.cpp data_links.cpp file_attributes.cpp file_tree.cpp tree_copy.cpp
  DEPENDS kernel/base daemon/services/mounts daemon/base/process
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json PkgConfig::XXHASH_LIBRARY)
