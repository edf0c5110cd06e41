lockstep_scenarios(compose_podman 1800 compose_scenarios.py podman)
lockstep_scenarios(compose_docker 1800 compose_scenarios.py docker)
lockstep_scenarios(guest 1200 guest_scenarios.py)
