# Six seeds in a row have each service on a pair and on three replicas. These move the data of each outside.
# `./check long` draws fresh ones.
lockstep_scenarios(slips_on_pairs 1800 slips_scenarios.py --seed 24 --count 3)
lockstep_scenarios(slips_on_three_replicas 1800 slips_scenarios.py --seed 15 --count 3)
lockstep_scenarios(slips_under_pacemaker 1800 slips_scenarios.py --seed 12 --count 3 --pacemaker)
# Between them these have each engine, and each address family with a voter and with a quorum device.
foreach(seed IN ITEMS 0 4 5 7 9)
  lockstep_scenarios(container_slips_${seed} 1800 container_slips_scenarios.py --seed ${seed} --count 1)
endforeach()
