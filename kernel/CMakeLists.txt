# The engine program; its own headers are seen by nobody else.
set(own ${CMAKE_BINARY_DIR}/rooms/engine/kernel)
file(MAKE_DIRECTORY ${own})
foreach(header engine_process engine_recovery engine_resizes engine_settings engine_snapshots engine_target engine_volumes)
  file(CREATE_LINK ${CMAKE_CURRENT_SOURCE_DIR}/${header}.hpp ${own}/${header}.hpp SYMBOLIC)
endforeach()

add_executable(lockstep-engine engine.cpp engine_process.cpp engine_settings.cpp
               engine_recovery.cpp engine_resizes.cpp engine_runtime.cpp engine_snapshots.cpp engine_succession.cpp
               engine_surroundings.cpp engine_target.cpp engine_volumes.cpp)
target_include_directories(lockstep-engine PRIVATE ${CMAKE_BINARY_DIR}/rooms/engine)
target_compile_definitions(lockstep-engine PRIVATE LOCKSTEP_VERSION="${PROJECT_VERSION}")
target_link_libraries(lockstep-engine PRIVATE kernel_base kernel_options kernel_state
                      kernel_replica kernel_host kernel_device kernel_control
                      kernel_control_protocol kernel_control_binding)
# Its keeper forks for each job: the children would look up the same symbols over and over.
target_link_options(lockstep-engine PRIVATE -Wl,-z,now)
lockstep_room_options(lockstep-engine)
if(LOCKSTEP_LTO)
  lockstep_targets_below(${CMAKE_CURRENT_SOURCE_DIR}/replica LIBRARY replica_layers)
  foreach(target lockstep-engine ${replica_layers} kernel_wire kernel_host kernel_device)
    target_compile_options(${target} PRIVATE -flto -ffat-lto-objects -fno-plt -fno-semantic-interposition)
  endforeach()
endif()
install(TARGETS lockstep-engine RUNTIME DESTINATION lib/lockstep)

pkg_check_modules(LIBSYSTEMD REQUIRED IMPORTED_TARGET libsystemd)
add_executable(lockstep-scope own_scope.cpp)
target_link_libraries(lockstep-scope PRIVATE PkgConfig::LIBSYSTEMD)
install(TARGETS lockstep-scope RUNTIME DESTINATION lib/lockstep)
