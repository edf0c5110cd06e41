# Programs of other projects that drive a resource.
lockstep_scenarios(ganeti 400 ganeti_scenarios.py)
lockstep_scenarios(linstor 400 linstor_scenarios.py)
lockstep_scenarios(mesh_tools_9 400 mesh_tools_9_scenarios.py)
lockstep_scenarios(migration 400 migration_scenarios.py)
lockstep_scenarios(starters 200 starters_scenarios.py)
lockstep_scenarios(tools_9 300 tools_9_scenarios.py)
