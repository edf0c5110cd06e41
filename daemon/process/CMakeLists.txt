lockstep_room(daemon/process
  SOURCES child_process.cpp descriptor_limit.cpp printable.cpp run_to_end.cpp
  DEPENDS kernel/base daemon/loop
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
