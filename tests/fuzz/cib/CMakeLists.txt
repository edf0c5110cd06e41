lockstep_fuzz(cib_fuzz SOURCES cib_fuzz.cpp DEPENDS daemon/cib daemon/fence_handlers daemon/scores)
lockstep_fuzz(scheduler_report_fuzz SOURCES scheduler_report_fuzz.cpp DEPENDS daemon/forecast)
