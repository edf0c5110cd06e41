---
# lockstep_inviter runs setup or invite, and the nodes lockstep_guests join. These commands wait for each
# other, so they run in the background. /run/lockstep-role identifies the process for end_job.yml.
- name: Admit the nodes
  any_errors_fatal: true
  vars:
    lockstep_is_inviter: "{{ inventory_hostname == lockstep_inviter }}"
    lockstep_is_guest: "{{ lockstep_name.stdout in lockstep_guests }}"
    lockstep_job:
      - sh
      - -c
      - echo $$ $(cut -d' ' -f22 /proc/$$/stat) $0 >/run/lockstep-role && exec lockstep "$@" --json
      - "{{ lockstep_words[0] }}"
  block:
    - name: Start lockstep {{ lockstep_words[0] }}
      ansible.builtin.command:
        argv: "{{ lockstep_job + lockstep_words }}"
        stdin: "{{ lockstep_input }}\n"
      when: lockstep_is_inviter
      async: 86400
      poll: 0
      register: lockstep_inviting
      changed_when: true
      no_log: true

    # There is none if the command has failed, or needs no join.
    - name: Wait for the invitation
      ansible.builtin.shell: |
        for second in $(seq 600); do
          cat /run/lockstep-invitations/{{ lockstep_name.stdout | quote }} && exit
          test -s /run/lockstep-role && ! test -d "/proc/$(cut -d' ' -f1 /run/lockstep-role)" && exit
          sleep 1
        done
      delegate_to: "{{ lockstep_inviter }}"
      when: lockstep_is_guest
      register: lockstep_invitation
      changed_when: false
      no_log: true

    - name: Join
      ansible.builtin.command:
        argv: "{{ lockstep_job + ['join', '-'] }}"
        stdin: "{{ lockstep_invitation.stdout }}"
      when: lockstep_is_guest and lockstep_invitation.stdout != ''
      async: 86400
      poll: 0
      register: lockstep_joining
      changed_when: true
      no_log: true

    - name: Note the command of this node
      ansible.builtin.set_fact:
        lockstep_job_id: "{{ (lockstep_inviting if lockstep_is_inviter else lockstep_joining).ansible_job_id | default('') }}"
        lockstep_polls: 4

    - name: Wait until all commands have ended, or one has failed
      ansible.builtin.include_tasks: await_jobs.yml

    - name: End the commands that wait for a failed one
      ansible.builtin.include_tasks: end_job.yml

    - name: Remove the result of the command, which repeats its input
      ansible.builtin.async_status:
        jid: "{{ lockstep_job_id }}"
        mode: cleanup
      when: lockstep_job_id != ''

    - name: Report the failure of lockstep {{ lockstep_words[0] }} or join
      ansible.builtin.fail:
        msg: >-
          {{ (lockstep_outcome.stderr | default('', true) or lockstep_outcome.msg)
             | regex_replace('(?m)^    lockstep join .*$', '    lockstep join ***') }}
      when: lockstep_job_state == 'failed'
