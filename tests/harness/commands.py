"""Commands and processes of the machine that runs the tests."""

import subprocess

from harness.checks import Failed


def run(*command, check=True, **options):
    """A command on the machine itself."""
    options.setdefault("stdout", subprocess.PIPE)
    options.setdefault("stderr", subprocess.STDOUT)
    done = subprocess.run([str(each) for each in command], text=True, errors="replace", **options)
    if check and done.returncode != 0:
        raise Failed(f"{' '.join(map(str, command))}: exit {done.returncode}\n{done.stdout or ''}")
    return done


def has_ended(pid):
    """Also if nobody has asked how: the first process of a container may leave that to nobody."""
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8", errors="replace") as file:
            return file.read().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True
