# drbdmon, the exporter and its page.
lockstep_scenarios(drbdmon 200 drbdmon_scenarios.py)
lockstep_scenarios(monitoring 200 monitoring_scenarios.py)
lockstep_scenarios(page 600 page_scenarios.py)
