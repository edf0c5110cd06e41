---
- name: End the commands of an interrupted run
  ansible.builtin.include_tasks: end_job.yml
  when: not ansible_check_mode

- name: Look for the state of a cluster
  ansible.builtin.stat:
    path: /var/lib/lockstepd/state
    get_checksum: false
  register: lockstep_state

- name: Ask the daemon
  ansible.builtin.command: lockstep --wait 5 status --json
  when: lockstep_state.stat.exists
  check_mode: false
  changed_when: false
  failed_when: false
  register: lockstep_status

- name: Note what this node knows
  ansible.builtin.set_fact:
    lockstep_is_member: "{{ lockstep_state.stat.exists }}"
    lockstep_voters: >-
      {{ (lockstep_status.stdout | from_json).nodes | map(attribute='name') | list
         if lockstep_status.rc | default(1) == 0 and (lockstep_status.stdout | from_json).majority else [] }}

# A voter without a state was installed anew.
- name: Find the nodes that are to be replaced
  ansible.builtin.set_fact:
    lockstep_members: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('lockstep_is_member')
         | map(attribute='inventory_hostname') | list }}
    lockstep_inviters: >-
      {{ ansible_play_hosts | map('extract', hostvars) | selectattr('lockstep_voters')
         | map(attribute='inventory_hostname') | list }}
    lockstep_replaced: >-
      {{ ansible_play_hosts | map('extract', hostvars) | rejectattr('lockstep_is_member')
         | map(attribute='lockstep_name.stdout')
         | intersect(ansible_play_hosts | map('extract', hostvars, 'lockstep_voters') | flatten) }}
    lockstep_first: "{{ lockstep_hosts[lockstep_setup.first] }}"

- name: Refuse to create a second cluster
  ansible.builtin.assert:
    that: not lockstep_members or lockstep_first in lockstep_members or lockstep_setup.first in lockstep_replaced
    fail_msg: >-
      {{ lockstep_setup.first }} is new, and the cluster of {{ lockstep_members | join(', ') }} cannot invite it:
      that cluster has no majority, or no such node. See lockstep status there.
    quiet: true
  any_errors_fatal: true

- name: Note a replacement
  ansible.builtin.debug:
    msg: This node is new, and replaces the old {{ lockstep_name.stdout }}.
  when: lockstep_name.stdout in lockstep_replaced
  changed_when: true

- name: Replace the new nodes
  ansible.builtin.include_tasks: admit.yml
  when: not ansible_check_mode
  loop: "{{ lockstep_replaced }}"
  loop_control:
    loop_var: lockstep_guest
  vars:
    lockstep_inviter: "{{ lockstep_inviters[0] }}"
    lockstep_guests: ["{{ lockstep_guest }}"]
    lockstep_words: [invite, "{{ lockstep_guest }}"]
    lockstep_input: ""

- name: Run the setup
  when: not lockstep_replaced
  any_errors_fatal: true
  vars:
    lockstep_options: "{{ lockstep_setup }}"
    lockstep_words: "{{ ['setup', '--yes'] + lookup('ansible.builtin.template', 'options.j2').splitlines() }}"
    lockstep_input: "{{ ['first-fencing', 'second-fencing'] | select('in', lockstep_setup) | map('extract', lockstep_setup) | map('trim') | join('\n') }}"
  block:
    - name: Plan the setup
      ansible.builtin.command:
        argv: "{{ ['lockstep'] + lockstep_words + ['--json', '--dry-run'] }}"
        stdin: "{{ lockstep_input }}\n"
      when: inventory_hostname == lockstep_first
      check_mode: false
      register: lockstep_plan
      changed_when: lockstep_plan.rc == 0 and (lockstep_plan.stdout | from_json).changes
      failed_when: false
      no_log: true

    - name: Report the failure of the plan
      ansible.builtin.fail:
        msg: "{{ lockstep_plan.stderr | default('', true) or lockstep_plan.msg }}"
      when: inventory_hostname == lockstep_first and lockstep_plan.rc | default(1) != 0

    - name: Set up the first node, and join the others
      ansible.builtin.include_tasks: admit.yml
      when: hostvars[lockstep_first].lockstep_plan is changed and not ansible_check_mode
      vars:
        lockstep_inviter: "{{ lockstep_first }}"
        lockstep_guests: "{{ lockstep_hosts | reject('eq', lockstep_setup.first) | select('in', lockstep_setup.values() | list) | list }}"

- name: Note whether the cluster was complete
  ansible.builtin.set_fact:
    lockstep_is_incomplete: "{{ lockstep_replaced | length > 0 or hostvars[lockstep_first].lockstep_plan is changed }}"
