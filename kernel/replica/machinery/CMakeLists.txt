lockstep_room(kernel/replica/machinery
  SOURCES
    access/auto_promote.cpp access/open_tracker.cpp access/use_exchange.cpp machinery.cpp
    restart_preparation.cpp resync_order.cpp state_log.cpp suspension.cpp volume_removal.cpp
    waiting_reasons.cpp
  DEPENDS kernel/replica/core)
