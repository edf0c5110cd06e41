"""Commands and processes of the machine that runs the tests."""

import contextlib
import signal
import subprocess
import threading
from pathlib import Path

from harness.checks import Failed


def run(*command, check=True, **options):
    """A command on the machine itself."""
    options.setdefault("stdout", subprocess.PIPE)
    options.setdefault("stderr", subprocess.STDOUT)
    done = subprocess.run([str(each) for each in command], text=True, errors="replace", **options)
    if check and done.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))}: exit {done.returncode}\n{done.stdout or ''}")
    return done


def state_of(pid):
    """The letter that ps shows, or None."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            return file.read().rpartition(")")[2].split()[0]
    except OSError:
        return None


def has_ended(pid):
    """Also if nobody has asked how: the first process of a container may leave that to nobody."""
    return state_of(pid) in (None, "Z")


def continue_with_child(nsenter, is_done):
    """nsenter stops itself when its child is stopped, and does not notice when that child goes on.
    A node's systemd stops and continues all processes just before it powers off."""
    while not is_done.wait(1):
        with contextlib.suppress(OSError):
            if state_of(nsenter.pid) == "T":
                children = Path(f"/proc/{nsenter.pid}/task/{nsenter.pid}/children").read_text(encoding="ascii")
                if "T" not in map(state_of, children.split()):
                    nsenter.send_signal(signal.SIGCONT)


def run_entered(words, seconds, text):
    """subprocess.run for a command that begins with nsenter."""
    is_done = threading.Event()
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                          text=True, errors="replace") as process:
        watcher = threading.Thread(target=continue_with_child, args=(process, is_done))
        watcher.start()
        try:
            output = process.communicate(text, seconds)[0]
        finally:
            is_done.set()
            watcher.join()
            process.kill()
    return subprocess.CompletedProcess(words, process.returncode, output)
