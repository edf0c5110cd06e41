---
# The options of `lockstep setup`, without their dashes. A node's name is what `uname -n` prints
# there; the inventory may call the host otherwise. With no options, the cluster is taken to exist.
lockstep_setup: {}

# The node that runs `lockstep add` and `lockstep apply`, by either name. It has the data of the services.
lockstep_node: "{{ lockstep_setup.first | default(ansible_play_hosts_all[0]) }}"

# By resource, the options of `lockstep add`. `set` takes a mapping, a list of NAME=VALUE, or one of these.
lockstep_services: {}

# Sections of /etc/lockstep.conf: common, resource, fencing and handlers. `lockstep apply --merge` writes
# their statements into the sections of that file, beside those of setup and add.
lockstep_settings: ""
