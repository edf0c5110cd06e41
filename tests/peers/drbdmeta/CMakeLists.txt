# NO_CACHE and the system's directories only: never our own program of the same name.
find_program(original_drbdmeta drbdmeta PATHS /sbin /usr/sbin NO_DEFAULT_PATH NO_CACHE)
if(NOT original_drbdmeta)
  set(original_drbdmeta none)
endif()

# The last word is the seed: the same cases at each run. Started by hand without it, others each time.
if(Python3_FOUND)
  foreach(name IN ITEMS create_and_dump apply_al edit_and_restore guards resize v09)
    add_test(NAME peers_drbdmeta_${name}
             COMMAND ${Python3_EXECUTABLE} -B ${CMAKE_CURRENT_SOURCE_DIR}/${name}.py
                     $<TARGET_FILE:drbdmeta> ${original_drbdmeta} 1)
    set_tests_properties(peers_drbdmeta_${name} PROPERTIES LABELS peers TIMEOUT 900)
  endforeach()
endif()
