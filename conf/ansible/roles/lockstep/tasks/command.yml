---
# Without no_log, Ansible would show the input, and write it to the node's journal. It may hold passwords.
# The messages of lockstep mask them, so a task of its own shows those.
- name: Run lockstep {{ lockstep_title }}
  ansible.builtin.command:
    argv: "{{ ['lockstep'] + lockstep_words + ['--yes', '--json'] + (['--dry-run'] if ansible_check_mode else []) }}"
    stdin: "{{ lockstep_input }}\n"
  check_mode: false
  register: lockstep_result
  changed_when: >-
    lockstep_result.rc == 0 and
    (lockstep_result.stdout | from_json)['changes' if ansible_check_mode else 'changed']
  failed_when: false
  no_log: true

- name: Report the failure of lockstep {{ lockstep_title }}
  ansible.builtin.fail:
    msg: "{{ lockstep_result.stdout | default('') }}\n{{ lockstep_result.stderr | default('', true) or lockstep_result.msg }}"
  when: lockstep_result.rc | default(1) != 0
