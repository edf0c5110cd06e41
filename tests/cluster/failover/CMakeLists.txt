# Clusters that fail while an application writes.
foreach(nodes IN ITEMS 3 5)
  lockstep_scenarios(failover_${nodes} 900 failover_scenarios.py ${nodes})
endforeach()
# This test is among the longest, so it starts first, even if no earlier run has measured it.
set_tests_properties(failover_3 PROPERTIES COST 500)
lockstep_scenarios(outage 400 outage_scenarios.py)
lockstep_scenarios(silent_address 300 address_scenarios.py)
lockstep_scenarios(tickle 120 tickle_scenarios.py)

# Some sequences of random faults, the same ones each time. `./check long` draws a hundred new ones.
foreach(nodes IN ITEMS 3 4 5)
  lockstep_scenarios(failover_sequences_${nodes} 900 failover_sequences.py ${nodes} 8 1)
endforeach()

# `./check long` runs the whole matrix.
lockstep_scenarios(fault_matrix 300 matrix_scenarios.py
                   pair/primary/engine/hangs tiebreaker/primary/client-network/dies pair/voter/system-disk/dies)
lockstep_label(failover fault_matrix)
set_tests_properties(fault_matrix PROPERTIES COST 100) # the longest with that label begins first
lockstep_scenarios(pacemaker_matrix 600 matrix_scenarios.py --jobs 2
                   pacemaker_pair/primary/engine/hangs pacemaker_alone/primary/engine/hangs
                   pacemaker_pair/secondary/pacemaker/ban pacemaker_two_nodes/primary/node/dies)
