---
# A task ends only when it has ended on all hosts. So the wait has rounds, between which a failure on one
# node is noticed. The rounds grow, because the first sync may take a day.
- name: Wait for the command
  ansible.builtin.async_status:
    jid: "{{ lockstep_job_id }}"
  when: lockstep_job_id != ''
  register: lockstep_outcome
  until: lockstep_outcome.finished | default(1) == 1 or lockstep_outcome.attempts >= lockstep_polls | int
  retries: "{{ lockstep_polls }}"
  delay: 2
  changed_when: false
  failed_when: false
  no_log: true

- name: Note how far it has come
  ansible.builtin.set_fact:
    lockstep_job_state: >-
      {{ 'done' if lockstep_job_id == '' or lockstep_outcome.rc | default(1) == 0 else
         'failed' if lockstep_outcome.finished | default(1) == 1 else 'running' }}
    lockstep_polls: "{{ lockstep_polls | int * 2 }}"

- name: Wait longer
  ansible.builtin.include_tasks: await_jobs.yml
  when:
    - "'running' in ansible_play_hosts | map('extract', hostvars, 'lockstep_job_state') | list"
    - "'failed' not in ansible_play_hosts | map('extract', hostvars, 'lockstep_job_state') | list"
