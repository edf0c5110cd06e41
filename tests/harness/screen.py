"""A program of a node on a real terminal, by tmux."""

import subprocess
import time

from harness.checks import Failed, until
from harness.nodes import Node


class Screen:
    """When the program has ended, its last line is `exit CODE`."""

    def __init__(self, node: Node, command: str, columns: int = 80, rows: int = 24) -> None:
        self.name = f"lockstep-{time.monotonic_ns()}"
        self.tmux("new-session", "-d", "-x", str(columns), "-y", str(rows),
                  *node.command("sh", "-c", f"export TERM=screen; {command}\necho exit $?; read _"))

    def tmux(self, *words: str) -> str:
        return subprocess.run(["tmux", "-L", self.name, "-f", "/dev/null", *words], text=True, check=True,
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout

    def __enter__(self) -> "Screen":
        return self

    def __exit__(self, *_: object) -> None:
        self.tmux("kill-server")

    def text(self) -> str:
        return self.tmux("capture-pane", "-p", "-J")

    def shows(self, text: str, seconds: float = 20) -> None:
        try:
            until(lambda: text in self.text(), f"{text!r} on the screen", seconds)
        except Failed as failure:
            raise Failed(f"{failure}\n{self.text().rstrip()}") from failure

    def press(self, keys: str) -> None:
        self.tmux("send-keys", "-l", keys)

    def answer(self, question: str, answer: str) -> None:
        self.shows(question)
        until(lambda: question in self.text().rstrip().splitlines()[-1], f"{question!r} is asked")
        self.press(answer + "\n")


def status_says(node, sentence):
    def on_a_terminal():
        with Screen(node, "lockstep status all") as screen:
            screen.shows("exit 0")
            return screen.text().replace("exit 0", "")
    until(lambda: sentence in on_a_terminal(), f"{node.name} says {sentence!r}", 60)
    return on_a_terminal()
