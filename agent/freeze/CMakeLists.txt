lockstep_room(agent/freeze
  SOURCES freeze.cpp freeze_record.cpp
  DEPENDS kernel/base
  PRIVATE fmt::fmt)
