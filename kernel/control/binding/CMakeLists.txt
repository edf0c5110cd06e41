lockstep_room(kernel/control/binding
  SOURCES commands.cpp down.cpp numbered_target.cpp option_changes.cpp
          replies.cpp resource_target.cpp to_snapshot.cpp
  DEPENDS kernel/base kernel/control kernel/control/protocol kernel/options kernel/replica
          kernel/state
  PRIVATE fmt::fmt)
