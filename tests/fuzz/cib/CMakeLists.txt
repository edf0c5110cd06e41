lockstep_fuzz(cib_fuzz SOURCES cib_fuzz.cpp DEPENDS daemon/pacemaker/cib daemon/pacemaker/fence_handlers daemon/pacemaker/scores)
lockstep_fuzz(scheduler_report_fuzz SOURCES scheduler_report_fuzz.cpp DEPENDS daemon/pacemaker/forecast)
