# Creating a cluster, and adding, changing and relating its services.
lockstep_scenarios(add 600 add_scenarios.py)
lockstep_scenarios(add_pacemaker 600 add_scenarios.py pacemaker)
lockstep_scenarios(apply 600 apply_scenarios.py)
lockstep_scenarios(mistake 600 mistake_scenarios.py)
lockstep_scenarios(relation 600 relation_scenarios.py)
lockstep_scenarios(setup 600 setup_scenarios.py)
lockstep_scenarios(spread 600 spread_scenarios.py)
