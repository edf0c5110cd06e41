find_package(rapidcheck REQUIRED)
foreach(name IN ITEMS geometry superblock superblock_v09 bitmap peer_bitmaps activity_log al_replay
                      checkpoint_block)
  lockstep_test(format_${name}
    SOURCES ${name}_test.cpp
    DEPENDS kernel/format
    LIBRARIES rapidcheck)
endforeach()
lockstep_test(format_images
  SOURCES images_test.cpp image.cpp
  DEPENDS kernel/format)
lockstep_test(format_images_v09
  SOURCES images_v09_test.cpp image.cpp
  DEPENDS kernel/format)
# Unpacks gigabytes of images, mostly zeros.
set_tests_properties(format_images PROPERTIES TIMEOUT 300)
include(${CMAKE_SOURCE_DIR}/tests/support/fixtures.cmake)
lockstep_unpack_fixtures(metadata9 images.tar.xz)
# The one file that knows where the fixtures are: in other clones, too.
file(RELATIVE_PATH fixtures ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_SOURCE_DIR}/tests/fixtures)
file(RELATIVE_PATH unpacked ${CMAKE_CURRENT_BINARY_DIR} ${CMAKE_BINARY_DIR}/fixtures)
set_source_files_properties(image.cpp PROPERTIES COMPILE_DEFINITIONS
                            "LOCKSTEP_FIXTURES=\"${fixtures}\";\
LOCKSTEP_UNPACKED_FIXTURES=\"${unpacked}\"")
