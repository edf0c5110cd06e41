lockstep_room(daemon/cli/editing
  SOURCES corosync_edit.cpp fencing_edit.cpp outline.cpp resource_edit.cpp settings_merge.cpp
  DEPENDS kernel/base agent/config
  PRIVATE fmt::fmt)
