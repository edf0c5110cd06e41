"""Examples of commands: each is tried as far as that changes nothing. drbdadm prints what it would do,
lockstep finds no daemon, crm knows the command, units and tests exist. `wrong(programs, text)` names each
command that would not work; one of a program that nobody has thought of here is such, too."""

import glob
import json
import os
import re
import shlex

from harness import pages

from configurations import SAMPLE
from room import Programs, write

CRMSH = "/usr/lib/python3/dist-packages/crmsh"
CONTROL = {"&&", "||", ";", "|", "&", "(", ")"}
REDIRECTIONS = {">", ">>", "<", ">&"}
# Of other packages or of the reader, which need not be installed here.
UNITS_OF_OTHERS = ("postgresql", "wg-quick@", "backup-db")
# Programs of Debian and of the other packages that a cluster is made of: their long options are looked for.
SYSTEM = {"apt-get", "blockdev", "chmod", "chown", "corosync-quorumtool", "cp", "crm_mon", "dd", "find", "fio", "journalctl", "lockstepd",
          "dpkg-buildpackage", "e2fsck", "ln", "mkdir", "mkfs.ext4", "mount", "rm", "rmmod", "stonith_admin", "umount", "uname", "useradd"}


def simple_commands(line: str) -> list[list[str]]:
    """The words of each, without comments, assignments and files that it reads or writes."""
    lexer = shlex.shlex(line, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    found, words = [], []
    for word in [*lexer, ";"]:
        if word in CONTROL:
            found += [words] if words else []
            words = []
        elif words and words[-1] in REDIRECTIONS:
            words.pop()
        elif words or not re.match(r"\w+=", word):
            words.append(word)
    return found


def drbdadm(programs: Programs, *words: str) -> str:
    """A text may mention a command without a target."""
    target = ["r0"] if len(words) == 1 and words[0] not in ("dump", "status") else []
    is_for_mesh = any(word.startswith(("r0:", "--max-peers")) for word in words)
    sample = pages.content(f"{programs.tree}/doc/replicas.md").split("```")[1] if is_for_mesh else SAMPLE
    done = programs.run("drbdadm", "-c", write("sample.conf", sample), "--dry-run", *words, *target)
    return "" if done.returncode == 0 else done.stdout


def drbdsetup(programs: Programs, verb: str, *words: str) -> str:
    """No engine runs: nothing but that may be in its way. A wrong call is answered with the right one."""
    if not words:
        return "" if f" drbdsetup {verb}" in programs.run("drbdsetup", "help", verb).stdout else "no such command"
    done = programs.run("drbdsetup", verb, *words)
    return done.stdout if "USAGE" in done.stdout else ""


def drbdmeta(programs: Programs, *words: str) -> str:
    if len(words) == 1:
        return "" if f"  {words[0]}" in programs.run("drbdmeta").stdout else "no such command"
    done = programs.run("drbdmeta", "--dry-run", *words)
    return done.stdout if "USAGE" in done.stdout or "nknown" in done.stdout else ""


def drbdlinks(programs: Programs, *words: str) -> str:
    verb, = words[2:] if words[0] == "-c" else words
    usage = programs.run("drbdlinks", "--help").stdout
    return "" if re.search(rf"^  {verb}  ", usage, re.M) else "no such command"


def lockstep(programs: Programs, *words: str) -> str:
    """1: there is no daemon, or the set-up is wrong. Wrong arguments end with a higher code."""
    if words[0] == "from-cman":
        return "" if "--to" in programs.run("lockstep", "from-cman", "--help").stdout else "no --to"
    if words[0] == "certificates":  # it would create a CA
        return "" if "NODE" in programs.run("lockstep", "certificates", "--help").stdout else "no NODE"
    # A text may mention these without their arguments. The last two would act on this machine.
    if len(words) == 1 and words[0] in ("add", "invite", "join", "add-quorum-device", "add-fencing", "replicas", "grow", "retire", "shutdown", "report",
                                        "snapshot", "rehearse"):
        usage = programs.run("lockstep", words[0], "--help").stdout
        return "" if f"lockstep {words[0]} [" in usage else usage
    if words[0] in ("fence-peer",):  # waits for the daemon
        return ""
    done = programs.run("lockstep", *(["--wait", "1"] if words[0] != "--wait" else []), *words)
    if words[0] in ("snapshot", "rehearse"):  # they have their own codes
        return "" if re.search("unknown resource|can't be reached", done.stdout) else done.stdout
    return "" if done.returncode in (0, 1) else done.stdout


def crm(programs: Programs, *words: str) -> str:
    if words[:3] == ("configure", "load", "update"):
        name = os.path.basename(words[3])
        known = name == "cluster.crm" or os.path.exists(f"{programs.tree}/conf/pacemaker/{name}")
        return "" if known else f"nobody makes {name}"
    # As its modules have them: crm itself takes a quarter of a minute for its help.
    level, command = words[:2] if len(words) > 1 else ("root", words[0])
    known = re.findall(r"def do_(\w+)", pages.content(f"{CRMSH}/ui_{level}.py"))
    return "" if command in known else f"'{level}' has no command {command}"


def systemctl(programs: Programs, verb: str, *words: str) -> str:
    missing = []
    for each in words:
        if each.startswith("--") or each.startswith(UNITS_OF_OTHERS):
            continue
        name = re.sub(r"@[^.]*", "@", each)
        name += "" if "." in name else ".service"
        if not any(os.path.exists(f"{where}/{name}") for where in ("/lib/systemd/system", "/etc/systemd/system")):
            missing.append(each)
    return f"no such unit: {missing}" if missing else ""


def on_path(programs: Programs, name: str, *words: str) -> str:
    if not programs.has(name):
        return "no such program"
    options = {word.partition("=")[0] for word in words if word.startswith("--")}
    usage = programs.run(name, "--help").stdout if options else ""
    if name == "fio":  # it lists the options of a job apart, and without dashes
        usage += "".join(f" --{line.split()[0]}" for line in programs.run(name, "--cmdhelp").stdout.splitlines() if line.strip())
    return "".join(f"no option {each}\n" for each in sorted(options) if each not in usage)


# --- what is typed at the top of the tree ---

def presets(programs: Programs) -> set[str]:
    text = pages.content(f"{programs.tree}/CMakePresets.json")
    return {each["name"] for each in json.loads(text)["configurePresets"]}


def target_exists(programs: Programs, name: str) -> bool:
    """As a target of CMake, or a test that is made by lockstep_test()."""
    found = programs.run("grep", "-rqE", "--include=CMakeLists.txt", "--exclude-dir=build",
                         rf"\(({name})[ )]|\({name}$", programs.tree)
    return found.returncode == 0


def cmake(programs: Programs, *words: str) -> str:
    if words[0] == "--preset":
        return "" if words[1] in presets(programs) else f"no preset {words[1]}"
    if words[0] == "--build" and "--target" in words:
        target = words[words.index("--target") + 1]
        return "" if target_exists(programs, target) else f"no target {target}"
    return "" if words[0] == "--install" else f"what is {words[0]}?"


def prepare_build(programs: Programs, preset: str, *targets: str) -> str:
    missing = [each for each in targets if not target_exists(programs, each)]
    return f"no target {missing}" if missing else cmake(programs, "--preset", preset)


def prepare(programs: Programs, name: str, *words: str) -> str:
    """A function of tests/support/prepare.sh, with groups of packages or a preset."""
    text = pages.content(f"{programs.tree}/tests/support/prepare.sh")
    if name == "prepare_stage":
        return cmake(programs, "--preset", *words)
    missing = [each for each in words if f"\n{each}_packages=" not in text]
    return f"no packages {missing}" if missing else ""


def ctest(programs: Programs, *words: str) -> str:
    """Its build may be another one than that which is tested here: all have the same tests."""
    pattern = words[words.index("-R") + 1] if "-R" in words else "."
    done = programs.run("ctest", "--test-dir", programs.build, "-N", "-R", pattern)
    return "" if re.search(r"Total Tests: [1-9]", done.stdout) else f"no test {pattern}"


def script(programs: Programs, path: str, *words: str) -> str:
    """Of the tree: words and options that it is given are in its text; so is a part of a scenario's name."""
    if not os.access(f"{programs.tree}/{path}", os.R_OK):
        return "no such file"
    text = pages.content(f"{programs.tree}/{path}")
    given = [word for word in words if re.fullmatch(r"--[\w-]+|[a-z_]+", word)]
    return "".join(f"it does not know {word}\n" for word in given if word not in text)


def scenario(programs: Programs, name: str) -> str:
    there = any(re.search(rf"^def \w*{name}\w*\(", pages.content(each), re.M)
                for each in glob.glob(f"{programs.tree}/tests/**/*_scenarios.py", recursive=True))
    return "" if there else f"no scenario {name}"


def simulate(programs: Programs, *words: str) -> str:
    text = pages.content(f"{programs.tree}/tests/simulation/random/simulate.cpp")
    return "".join(f"no option {word}\n" for word in words if word.startswith("--") and f'"{word}"' not in text)


OURS = {"drbdadm": drbdadm, "drbdsetup": drbdsetup, "drbdmeta": drbdmeta, "drbdlinks": drbdlinks,
        "lockstep": lockstep, "crm": crm, "systemctl": systemctl, "cmake": cmake,
        "ctest": ctest, "prepare_build": prepare_build}
# Of a shell, or of others, and not installed here.
PLAIN = {"cd", ".", "echo", "scp", "ssh", "sudo", "reboot", "check_drbd", "node_exporter", "iscsiadm", "smbpasswd"}


def wrong_command(programs: Programs, words: list[str]) -> str:
    name, *rest = words
    if name in OURS:
        return OURS[name](programs, *rest)
    if name.startswith("prepare_"):
        return prepare(programs, *words)
    if os.path.basename(name) == "simulate":
        return simulate(programs, *rest)
    if [name, *rest[:1]] == ["./check", "scenario"]:
        return scenario(programs, *rest[1:])
    if name == "python3":
        return script(programs, *rest)
    if name.startswith(("./", "tests/")):
        return script(programs, *words)
    if name in SYSTEM:
        return on_path(programs, *words)
    return "" if name in PLAIN else "nobody knows here how to try this program"


def wrong(programs: Programs, text: str) -> str:
    syntax = programs.run("bash", "-n", write("example.sh", text))
    if syntax.returncode != 0:
        return syntax.stdout
    found = []
    for line in text.replace("\\\n", " ").splitlines():
        for words in simple_commands(line):
            try:
                why = wrong_command(programs, words)
            except (TypeError, IndexError, ValueError):
                why = "something is missing"
            found += [f"{' '.join(words)}: {why.strip()}"] if why else []
    return "\n".join(found)
