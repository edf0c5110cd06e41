---
# YAML reads yes and no as truth values.
- name: Compose the command
  ansible.builtin.set_fact:
    lockstep_setup_command: >-
      lockstep setup --yes --json
      {% for option, value in lockstep_setup.items() %}
      {{ ('--' ~ option ~ '=' ~ (value | ternary('yes', 'no') if value is boolean else value)) | quote }}
      {% endfor %}

- name: Plan the setup
  ansible.builtin.command: "{{ lockstep_setup_command }} --dry-run"
  when: inventory_hostname == lockstep_setup.first
  check_mode: false
  register: lockstep_plan
  changed_when: lockstep_plan.rc == 0 and (lockstep_plan.stdout | from_json).changes
  any_errors_fatal: true

- name: Note whether the cluster is new
  ansible.builtin.set_fact:
    lockstep_is_new: "{{ hostvars[lockstep_setup.first].lockstep_plan is changed }}"

# Each join waits for the other nodes, so all commands run in the background.
- name: Run the setup
  when: lockstep_is_new and not ansible_check_mode
  any_errors_fatal: true
  vars:
    lockstep_is_first: "{{ inventory_hostname == lockstep_setup.first }}"
    lockstep_invitation_file: /run/lockstep-invitations/{{ inventory_hostname }}
  block:
    - name: Remove the invitations of an interrupted run
      ansible.builtin.file:
        path: /run/lockstep-invitations
        state: absent
      when: lockstep_is_first

    - name: Start the setup on the first node
      ansible.builtin.command: "{{ lockstep_setup_command }}"
      when: lockstep_is_first
      async: 86400
      poll: 0
      register: lockstep_setting_up
      changed_when: true

    - name: Wait for the invitation
      ansible.builtin.wait_for:
        path: "{{ lockstep_invitation_file }}"
        timeout: 120
      delegate_to: "{{ lockstep_setup.first }}"
      when: not lockstep_is_first

    - name: Read the invitation
      ansible.builtin.slurp:
        src: "{{ lockstep_invitation_file }}"
      delegate_to: "{{ lockstep_setup.first }}"
      when: not lockstep_is_first
      register: lockstep_invitation
      no_log: true

    - name: Join
      ansible.builtin.command:
        cmd: lockstep join --json -
        stdin: "{{ lockstep_invitation.content | b64decode }}"
      when: not lockstep_is_first
      async: 86400
      poll: 0
      register: lockstep_joining
      changed_when: true
      no_log: true

    # A failed join would keep the first node waiting, so the others come first.
    - name: Wait for the join
      ansible.builtin.async_status:
        jid: "{{ lockstep_joining.ansible_job_id }}"
      when: not lockstep_is_first
      register: lockstep_job
      until: lockstep_job.finished
      retries: 43200
      delay: 2

    - name: Wait for the setup
      ansible.builtin.async_status:
        jid: "{{ lockstep_setting_up.ansible_job_id }}"
      when: lockstep_is_first
      register: lockstep_job
      until: lockstep_job.finished
      retries: 43200
      delay: 2
