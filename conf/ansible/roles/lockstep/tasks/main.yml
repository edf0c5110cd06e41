---
- name: Set the cluster up
  ansible.builtin.include_tasks: setup.yml
  when: lockstep_setup | length > 0

# In check mode there may be no cluster yet that could check the rest.
- name: Configure the cluster
  when:
    - inventory_hostname == lockstep_node
    - not (ansible_check_mode and lockstep_is_new | default(false))
  block:
    - name: Write the settings
      ansible.builtin.blockinfile:
        path: /etc/lockstep.conf
        block: "{{ lockstep_settings }}"
      diff: false  # it may hold passwords

    - name: Apply the files
      ansible.builtin.command: lockstep apply --yes --json {{ '--dry-run' if ansible_check_mode else '' }}
      check_mode: false
      register: lockstep_applied
      changed_when: >-
        lockstep_applied.rc == 0 and
        (lockstep_applied.stdout | from_json)['changes' if ansible_check_mode else 'changed']

    - name: Add the services
      ansible.builtin.command: >-
        lockstep add {{ item.key | quote }} --yes --json {{ '--dry-run' if ansible_check_mode else '' }}
        {% for option, value in item.value.items() %}{{ ('--' ~ option ~ '=' ~ value) | quote }} {% endfor %}
      loop: "{{ lockstep_services | dict2items }}"
      check_mode: false
      register: lockstep_added
      changed_when: >-
        lockstep_added.rc == 0 and
        (lockstep_added.stdout | from_json)['changes' if ansible_check_mode else 'changed']
