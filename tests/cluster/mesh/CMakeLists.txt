# Three or more hosts without a cluster manager.
lockstep_scenarios(disaster 500 disaster_scenarios.py)
lockstep_scenarios(drbd_9_mode 600 drbd_9_mode_scenarios.py)
lockstep_scenarios(mesh 400 mesh_scenarios.py)
lockstep_scenarios(mesh_quorum 400 quorum_scenarios.py)
lockstep_scenarios(site_loss 400 site_loss_scenarios.py)
