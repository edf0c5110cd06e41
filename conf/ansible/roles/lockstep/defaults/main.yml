---
# The options of `lockstep setup`, without their dashes. The names of the nodes are those of the inventory.
# With none, the cluster is taken to exist.
lockstep_setup: {}

# The node that runs `lockstep add` and `lockstep apply`. It has the data of the services.
lockstep_node: "{{ lockstep_setup.first | default(ansible_play_hosts_all[0]) }}"

# By resource, the options of `lockstep add`.
lockstep_services: {}

# A part of /etc/lockstep.conf, such as the sections fencing and handlers.
lockstep_settings: ""
