# lockstepd: its record, and where it places resources.
lockstep_scenarios(disk_errors 300 disk_error_scenarios.py)
lockstep_scenarios(local_user 400 local_user_scenarios.py)
lockstep_scenarios(distant_copy 300 distant_copy_scenarios.py)
lockstep_scenarios(mesh_daemon 400 mesh_daemon_scenarios.py)
lockstep_scenarios(placement 400 placement_scenarios.py)
foreach(part IN ITEMS hosts pair)
  lockstep_scenarios(growth_${part} 600 growth_scenarios.py ${part})
endforeach()

# A daemon of a later version: it writes another format where all members of the group know that.
add_executable(lockstepd-later $<TARGET_OBJECTS:lockstepd> $<TARGET_OBJECTS:arbiter_later>)
pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
get_target_property(libraries lockstepd LINK_LIBRARIES)
target_link_libraries(lockstepd-later PRIVATE ${libraries})
lockstep_scenarios(daemon 300 daemon_scenarios.py $<TARGET_FILE:lockstepd-later>)

# Engines and a loop of the daemon's, without a stage.
if(NOT LOCKSTEP_SANITIZE)
  add_executable(engines_probe engines_probe.cpp)
  target_link_libraries(engines_probe PRIVATE daemon_lockstepd_engines)
  add_test(NAME daemon_engines
           COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/daemon_engines_scenarios.py
                   $<TARGET_FILE:lockstep-engine> $<TARGET_FILE:drbdsetup>
                   $<TARGET_FILE:drbdmeta> $<TARGET_FILE:drbdadm> $<TARGET_FILE:engines_probe>)
  set_tests_properties(daemon_engines PROPERTIES LABELS cluster TIMEOUT 120)
endif()
lockstep_scenarios(removed_host 300 removed_host_scenarios.py)
