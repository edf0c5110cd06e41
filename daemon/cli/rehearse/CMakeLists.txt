lockstep_program(lockstep-rehearse
  SOURCES container.cpp inside.cpp main.cpp plan.cpp supervisor.cpp system_copy.cpp
  DEPENDS agent/snapshot daemon/base/process daemon/pacemaker/cib daemon/config daemon/services/mounts
          daemon/services/facts daemon/services/rehearsal daemon/services/steps)
install(TARGETS lockstep-rehearse RUNTIME DESTINATION lib/lockstep)
