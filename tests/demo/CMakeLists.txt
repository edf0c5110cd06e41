# The stories of ./demo, and what the demo leaves behind when it is interrupted.
foreach(story IN ITEMS failover cluster pair three pacemaker rehearsal)
  lockstep_scenarios(demo_${story} 300 demo.py ${story} --tap --name demo-${story})
endforeach()
lockstep_label(failover demo_failover demo_cluster demo_three demo_pacemaker)
lockstep_scenarios(demo 400 demo_scenarios.py)
