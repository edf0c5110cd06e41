"""The handlers notify*.sh by their names: what their mail says, to whom it goes, and what they answer. A
program `mail` that keeps what it gets stands for the mail system.

    notify_test.py LOCKSTEP-NOTIFY     prints TAP
"""

import os
import shutil
import subprocess
import sys
import tempfile

from harness.tap import run_tests

EVENT = {"DRBD_RESOURCE": "r0", "DRBD_VOLUME": "0", "DRBD_MINOR": "4", "DRBD_PEER": "beta",
         "DRBD_LL_DISK": "/dev/vg/data"}
# Each link of drbd-utils, and what its reader has to learn.
LINKS = {"notify-split-brain.sh": "drbdadm connect --discard-my-data r0",
         "notify-out-of-sync.sh": "blocks that differ",
         "notify-io-error.sh": "drbdadm attach r0/0",
         "notify-pri-lost.sh": "newer data than this Primary",
         "notify-pri-lost-after-sb.sh": "chosen to give up",
         "notify-pri-on-incon-degr.sh": "bring back the peer",
         "notify-emergency-reboot.sh": "is being reset",
         "notify-emergency-shutdown.sh": "is being switched off",
         "notify.sh": "does not say which"}


class Room:
    def __init__(self, directory, program):
        self.directory = directory
        self.program = program
        self.path = f"{directory}/bin"
        self.mail = f"{directory}/mail"
        os.makedirs(self.path)
        for name in ("cat", "sh"):
            os.symlink(shutil.which(name), f"{self.path}/{name}")

    def has(self, name, code=0):
        with open(f"{self.path}/{name}", "w", encoding="ascii") as file:
            file.write(f'#!/bin/sh\n{{ printf "[%s]" "$@"; cat; }} > {self.mail}\nexit {code}\n')
        os.chmod(f"{self.path}/{name}", 0o755)

    def call(self, name, *words, environment=None):
        """(exit code, what it says, the mail)"""
        if os.path.exists(self.mail):
            os.unlink(self.mail)
        link = f"{self.directory}/{name}"
        if not os.path.exists(link):
            os.symlink(self.program, link)
        done = subprocess.run([link, *words], text=True, check=False, timeout=60,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              env={"PATH": self.path, **(EVENT if environment is None else environment)})
        text = ""
        if os.path.exists(self.mail):
            with open(self.mail, encoding="utf-8") as file:
                text = file.read()
        return done.returncode, done.stdout, text


def each_name_tells_what_has_happened_and_what_to_do(room):
    room.has("mail")
    for name, learned in LINKS.items():
        code, said, mail = room.call(name, "ops@example.com")
        assert (code, said) == (0, ""), (name, code, said)
        assert mail.startswith("[-s][DRBD") and "][ops@example.com]" in mail, mail
        assert learned in mail and "resource r0" in mail and os.uname().nodename in mail, mail


def several_people_are_told_and_root_where_nobody_is_named(room):
    room.has("mail")
    mail = room.call("notify-split-brain.sh", "--logfacility", "daemon", "ops duty", "boss")[2]
    assert "][ops][duty][boss]" in mail, mail
    assert "][root]" in room.call("notify-split-brain.sh")[2]


def a_mail_that_is_not_taken_is_told(room):
    room.has("mail", 3)
    code, said, _ = room.call("notify-split-brain.sh")
    assert code == 3 and "root was not told" in said, (code, said)
    os.unlink(f"{room.path}/mail")
    code, said, _ = room.call("notify-split-brain.sh")
    assert code == 127 and "neither mail nor sendmail" in said, (code, said)
    room.has("sendmail")
    code, _, mail = room.call("notify-split-brain.sh", "ops")
    assert code == 0 and "To: ops\nSubject: DRBD split-brain: resource r0/0 on" in mail, mail
    code, said, mail = room.call("notify-split-brain.sh", environment={})
    assert code == 1 and "DRBD_RESOURCE is not set" in said and not mail, (code, said)


def main():
    tests = [each_name_tells_what_has_happened_and_what_to_do,
             several_people_are_told_and_root_where_nobody_is_named, a_mail_that_is_not_taken_is_told]

    def run(test):
        with tempfile.TemporaryDirectory() as directory:
            test(Room(directory, os.path.abspath(sys.argv[1])))
    return run_tests(tests, run)


if __name__ == "__main__":
    sys.exit(main())
