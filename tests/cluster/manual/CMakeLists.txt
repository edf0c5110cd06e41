# The commands of the manual, typed as they stand there.
foreach(nodes IN ITEMS pair cluster)
  lockstep_scenarios(manual_typed_${nodes} 400 manual_scenarios.py ${nodes})
endforeach()
lockstep_scenarios(manual_typed_pacemaker 900 manual_pacemaker_scenarios.py)
lockstep_scenarios(walkthrough 300 walkthrough_scenarios.py)
