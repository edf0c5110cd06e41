# The in-kernel DRBD 8.4 in a QEMU guest as the peer. The guest's kernel and tools are made once.
add_test(NAME kernel_peer
         COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/kernel_peer.py ${CMAKE_BINARY_DIR}/stage
                 ${LOCKSTEP_KEPT}/lab)
set_tests_properties(kernel_peer PROPERTIES LABELS interop TIMEOUT 900)
add_test(NAME kernel_options
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kernel_options.py ${CMAKE_BINARY_DIR}/stage
                 ${LOCKSTEP_KEPT}/lab)
set_tests_properties(kernel_options PROPERTIES LABELS interop TIMEOUT 900)
add_test(NAME kernel_large_bitmap
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/kernel_large_bitmap.py ${CMAKE_BINARY_DIR}/stage
                 ${LOCKSTEP_KEPT}/lab)
set_tests_properties(kernel_large_bitmap PROPERTIES LABELS interop TIMEOUT 900)
# Logical volumes need a kernel of their own, too.
add_test(NAME lvm_snapshots
         COMMAND python3 -B ${CMAKE_CURRENT_SOURCE_DIR}/lvm_snapshots.py ${CMAKE_BINARY_DIR}/stage
                 ${LOCKSTEP_KEPT}/lab)
set_tests_properties(lvm_snapshots PROPERTIES LABELS interop TIMEOUT 900)
