lockstep_room(daemon/base/process
  SOURCES child_process.cpp descriptor_limit.cpp installed.cpp printable.cpp run_to_end.cpp
  DEPENDS kernel/base daemon/base/loop
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
