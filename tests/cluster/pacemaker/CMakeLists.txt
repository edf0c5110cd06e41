# The agent alone, and what Pacemaker makes of it.
lockstep_scenarios(constraints 600 constraint_scenarios.py)
lockstep_scenarios(fencing_forecast_three 600 fencing_forecast_scenarios.py three-nodes)
lockstep_scenarios(fencing_forecast_two 600 fencing_forecast_scenarios.py two-nodes)
lockstep_scenarios(mesh_pacemaker 400 mesh_pacemaker_scenarios.py)
lockstep_scenarios(ocf_agent 400 ocf_agent_scenarios.py)
lockstep_scenarios(pacemaker 900 pacemaker_scenarios.py)
lockstep_scenarios(pacemaker_fault 900 pacemaker_fault_scenarios.py)
lockstep_scenarios(pacemaker_pair 900 pacemaker_pair_scenarios.py)
# This test is among the longest, so it starts first, even if no earlier run has measured it.
set_tests_properties(pacemaker_fault PROPERTIES COST 500)
