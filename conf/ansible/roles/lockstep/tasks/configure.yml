---
- name: List the resources
  ansible.builtin.command: drbdadm sh-resources
  check_mode: false
  changed_when: false
  failed_when: false  # lockstep apply reports an error in drbd.conf
  register: lockstep_resources

- name: Note the resources that are to be created
  ansible.builtin.set_fact:
    lockstep_new_resources: "{{ lockstep_services | list | difference(lockstep_resources.stdout.split()) }}"

- name: Apply the settings of the existing resources
  ansible.builtin.include_tasks: command.yml
  vars:
    lockstep_title: apply
    lockstep_words: "{{ ['apply', '--merge=-'] + lockstep_new_resources | map('regex_replace', '^', '--except=') | list }}"
    lockstep_input: "{{ lockstep_settings }}"

- name: Add the services
  ansible.builtin.include_tasks: command.yml
  loop: "{{ lockstep_services | list }}"
  loop_control:
    loop_var: lockstep_resource
  vars:
    lockstep_title: add {{ lockstep_resource }}
    lockstep_options: "{{ lockstep_services[lockstep_resource] }}"
    lockstep_words: "{{ ['add', lockstep_resource] + lookup('ansible.builtin.template', 'options.j2').splitlines() }}"
    lockstep_input: ""

- name: Apply the settings of the new resources
  ansible.builtin.include_tasks: command.yml
  when: lockstep_new_resources | length > 0 and not ansible_check_mode
  vars:
    lockstep_title: apply
    lockstep_words: [apply, --merge=-]
    lockstep_input: "{{ lockstep_settings }}"
