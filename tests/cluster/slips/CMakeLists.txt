# Six seeds in a row have each service on a pair and on three replicas. These move the data of each outside.
# `./check long` draws fresh ones.
lockstep_scenarios(slips_on_pairs 1800 slips_scenarios.py --seed 24 --count 3)
lockstep_scenarios(slips_on_three_replicas 1800 slips_scenarios.py --seed 15 --count 3)
lockstep_scenarios(slips_under_pacemaker 1800 slips_scenarios.py --seed 12 --count 3 --pacemaker)
