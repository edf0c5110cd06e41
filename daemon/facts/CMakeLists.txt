lockstep_room(daemon/facts
  SOURCES file_class.cpp process_facts.cpp service_files.cpp storage_map.cpp unit_family.cpp
  DEPENDS kernel/base daemon/loop daemon/mounts daemon/process daemon/promoter
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
