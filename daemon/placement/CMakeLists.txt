lockstep_room(daemon/placement
  SOURCES assignment.cpp cluster_input.cpp cluster_placement.cpp duty.cpp group_judge.cpp groups.cpp plan.cpp
          reports.cpp
  DEPENDS kernel/base daemon/arbiter)
