# Snapshots, backups and rehearsals on a standby.
lockstep_scenarios(snapshot_of_a_pair 400 snapshot_scenarios.py 2)
lockstep_scenarios(snapshot_of_a_mesh 400 snapshot_scenarios.py 3)
lockstep_scenarios(rehearsal_postgresql 1200 rehearsal_scenarios.py postgresql)
lockstep_scenarios(rehearsal_mariadb 900 rehearsal_scenarios.py mariadb)
lockstep_scenarios(rehearsal_samba 900 rehearsal_scenarios.py samba)
lockstep_scenarios(rehearsal_under_pacemaker 900 rehearsal_scenarios.py pacemaker)
lockstep_scenarios(rehearsal_is_harmless 900 harmless_scenarios.py)
lockstep_scenarios(backup 600 backup_scenarios.py)
