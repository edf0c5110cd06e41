"""The rows of a run: shown as they come, and written as JSON."""

import json
import os
import re
import subprocess


def first_line(*command):
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False)
    return done.stdout.splitlines()[0].strip() if done.stdout else ""


def machine():
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = re.search(r"model name\s*: (.*)", file.read())
    with open("/proc/meminfo", encoding="ascii") as file:
        memory_gib = int(re.search(r"MemTotal:\s+(\d+)", file.read()).group(1)) / (1 << 20)
    kernel = re.match(r"[0-9.]+[0-9]", os.uname().release).group(0)
    qemu = re.search(r"[0-9]+(\.[0-9]+)+", first_line("qemu-img", "--version"))
    return (f"{os.cpu_count()} processors ({model.group(1) if model else os.uname().machine}), "
            f"{memory_gib:.0f} GiB, Linux {kernel}, "
            f"QEMU {qemu.group(0) if qemu else '?'}, {first_line('fio', '--version')}")


def number(value):
    return f"{value:,.0f}" if value >= 100 else f"{value:.1f}"


class Report:
    def __init__(self, how):
        self.how = how # a few words: how often, how long
        self.load = os.getloadavg()[0] # of others: it belongs to what was measured
        self.rows = []
        self.values = {} # by name and reference: the value, that of the reference, and their unit

    def host(self):
        return f"{machine()}, load {self.load:.1f}"

    def setup(self):
        return f"{self.host()}; {self.how}"

    def row(self, name, value, unit, against, other, goal, below=False):
        self.values[name, against] = value, other, unit
        ratio = value / other if other else 0
        holds = None if goal is None else (ratio <= goal if below else ratio >= goal)
        self.rows.append({"name": name, "value": round(value, 1), "unit": unit,
                          "against": against, "ratio": round(ratio, 3),
                          "goal": None if goal is None else f"{'<=' if below else '>='} {goal}",
                          "holds": holds})
        word = "" if holds is None else ("holds" if holds else "MISSED")
        print(f"{name:46} {value:12.1f} {unit:6} {ratio:8.3f} of {against:28} "
              f"{self.rows[-1]['goal'] or '':8} {word}", flush=True)

    def write_json(self, path):
        with open(path, "w", encoding="ascii") as file:
            json.dump(self.rows, file, indent=1)
            file.write("\n")
