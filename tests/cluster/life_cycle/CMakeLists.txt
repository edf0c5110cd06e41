# The commands that change a cluster, from `lockstep setup` to `lockstep retire`.
lockstep_scenarios(life_cycle 900 life_cycle_scenarios.py)
lockstep_scenarios(life_cycle_old_cluster 600 old_cluster_scenarios.py)
lockstep_scenarios(life_cycle_ansible 600 ansible_scenarios.py)
foreach(task IN ITEMS setup join add apply third move grow shutdown invite replace retire)
  foreach(how IN ITEMS kill power)
    lockstep_scenarios(interrupted_${task}_${how} 1200 interruption_scenarios.py ${task} ${how})
  endforeach()
endforeach()
