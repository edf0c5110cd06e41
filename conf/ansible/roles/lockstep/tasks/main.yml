---
- name: Ask for the name of the node
  ansible.builtin.command: uname -n
  check_mode: false
  changed_when: false
  register: lockstep_name

- name: Find the host of each node
  ansible.builtin.set_fact:
    lockstep_hosts: >-
      {{ dict(ansible_play_hosts | map('extract', hostvars, ['lockstep_name', 'stdout']) | zip(ansible_play_hosts)) }}

- name: Check the names
  ansible.builtin.assert:
    that: item in lockstep_hosts or (item in ansible_play_hosts and item not in lockstep_setup.values())
    fail_msg: >-
      {{ item }} is no node that this play reaches. Those are: {{ lockstep_hosts | join(', ') }}.
      Name each node as `uname -n` prints it there.
    quiet: true
  loop: "{{ ([lockstep_node] + ([lockstep_setup.first | default('first')] if lockstep_setup else [])) | unique }}"
  any_errors_fatal: true

- name: Set the cluster up
  ansible.builtin.include_tasks: setup.yml
  when: lockstep_setup | length > 0

# In check mode there may be no cluster yet that could check the rest.
- name: Configure the cluster
  ansible.builtin.include_tasks: configure.yml
  when:
    - inventory_hostname == lockstep_hosts.get(lockstep_node, lockstep_node)
    - not (ansible_check_mode and lockstep_is_incomplete | default(false))
