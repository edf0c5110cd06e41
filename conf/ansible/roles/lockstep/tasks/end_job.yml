---
# setup goes on when it is repeated, so it is ended, and so are its joins. A replacement that has begun is
# a transaction with its own time limits, and is awaited.
- name: End the command in the background
  ansible.builtin.shell: |
    test -e /run/lockstep-role && read -r pid began kind </run/lockstep-role || exit 0
    runs() { test "$(cut -d' ' -f22 "/proc/$pid/stat" 2>/dev/null)" = "$began"; }
    if runs && { test "$kind" = setup || test -d /run/lockstep-invitations; }; then
      kill "$pid"
      echo ended
    fi
    if runs && ! timeout 3600 tail --pid="$pid" -f /dev/null; then
      echo "lockstep $kind (process $pid) still runs after an hour. Run the role again when it has ended." >&2
      exit 1
    fi
    rm -rf /run/lockstep-role /run/lockstep-invitations
  register: lockstep_ended
  changed_when: lockstep_ended.stdout == 'ended'
