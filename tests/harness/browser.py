"""Headless Chromium on a node, with the screen of a phone. It is told what to do by the DevTools protocol."""

import base64
import json
import subprocess
from typing import Any

from harness.checks import SLOWNESS, Failed, until
from harness.nodes import Node

CHROMIUM = ("exec chromium --headless --no-sandbox --disable-gpu --disable-background-networking "
            "--user-data-dir=$(mktemp -d) --remote-debugging-pipe about:blank 3<&0 4>&1 1>&2")
WIDTH = 360


class Browser:
    def __init__(self, node: Node, address: str) -> None:
        self.process = subprocess.Popen(node.command("env", "HOME=/tmp", "sh", "-c", CHROMIUM), stdin=subprocess.PIPE,
                                        stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.unread = b""
        self.session: dict[str, str] = {}
        self.session = self.call("Target.attachToTarget", flatten=True,
                                 **self.call("Target.createTarget", url="about:blank"))
        self.call("Emulation.setDeviceMetricsOverride", width=WIDTH, height=560, deviceScaleFactor=1, mobile=True)
        self.call("Page.navigate", url=address)

    def __enter__(self) -> "Browser":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.communicate(b'{"id": 2, "method": "Browser.close"}\0', timeout=120 * SLOWNESS)

    def call(self, method: str, **parameters: object) -> dict[str, Any]:
        question = {"id": 1, "method": method, "params": parameters, **self.session}
        self.process.stdin.write(json.dumps(question).encode() + b"\0")
        self.process.stdin.flush()
        while True:
            while b"\0" not in self.unread:
                more = self.process.stdout.read1()
                if not more:
                    raise Failed("Chromium has ended")
                self.unread += more
            line, self.unread = self.unread.split(b"\0", 1)
            answer = json.loads(line)
            if "error" in answer:
                raise Failed(f"{method}: {answer['error']}")
            if "id" in answer:
                return answer["result"]

    def value(self, script: str) -> Any:
        return self.call("Runtime.evaluate", expression=script, returnByValue=True)["result"].get("value")

    def text(self) -> str:
        return self.value("document.body?.innerText") or ""

    def shows(self, text: str) -> None:
        until(lambda: text in self.text(), f"{text!r} on the page", 40)

    def picture(self) -> bytes:
        return base64.b64decode(self.call("Page.captureScreenshot")["data"])


def start_exporter(node):
    node.shell("lockstep-exporter >/dev/null 2>&1 & echo $! >/run/exporter")
    until(lambda: "127.0.0.1:9942" in node.run("ss", "-ltn"), "it listens on the loopback address")
