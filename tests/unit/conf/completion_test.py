"""What bash offers after `lockstep`.

    completion_test.py CONF LOCKSTEP DRBDADM     prints TAP
"""

import subprocess
import sys
import tempfile

from harness.tap import Tap

ASK = """lockstep() { "$LOCKSTEP" "$@"; }
drbdadm() { "$DRBDADM" -c "$CONFIG" "$@"; }
. "$SCRIPT"
COMP_WORDS=(lockstep "$@") COMP_CWORD=$#
_lockstep
printf '%s\\n' "${COMPREPLY[@]}"
"""
RESOURCE = """global { usage-count no; }
resource r0 {
    net { protocol C; }
    device /dev/drbd0; disk /dev/sdb1; meta-disk internal;
    on alpha { address 192.0.2.1:7789; }
    on beta { address 192.0.2.2:7789; }
}
"""
OFFERED = [(("ev",), ["evict"]), (("--wait", "5", "evi"), ["evict"]), (("evict", ""), ["r0"]),
           (("evict", "--t"), ["--to"]), (("explain", "r"), ["r0"]), (("--w",), ["--wait"]),
           (("standby", ""), []), (("status", ""), ["r0"]), (("evict", "r0", "--to", ""), []), (("may-",), [])]


def main():
    conf, lockstep, drbdadm = sys.argv[1:4]
    with tempfile.NamedTemporaryFile("w", suffix=".conf") as file:
        file.write(RESOURCE)
        file.flush()
        environment = {"PATH": "/usr/bin:/bin", "SCRIPT": f"{conf}/completion/lockstep",
                       "LOCKSTEP": lockstep, "DRBDADM": drbdadm, "CONFIG": file.name,
                       "__DRBD_NODE__": "alpha"}
        wrong = []
        for words, expected in OFFERED:
            done = subprocess.run(["bash", "-c", ASK, "bash", *words], env=environment, text=True,
                                  stdout=subprocess.PIPE, check=True)
            if done.stdout.split() != expected:
                wrong.append(f"{words}: {done.stdout.split()}, not {expected}")
    tap = Tap(1)
    tap.judge("commands_options_and_resources_are_offered", "\n".join(wrong))
    return tap.end()


if __name__ == "__main__":
    sys.exit(main())
