#!/usr/bin/env python3
"""The manual pages, against what the programs themselves say they take. Writes TAP."""

import argparse
import os
import re
import shutil
import subprocess
import sys

from harness.tap import Tap

PAGES = {"drbdadm": "8", "drbdsetup": "8", "drbdmeta": "8", "drbdlinks": "8", "drbd.conf": "5",
         "lockstep-engine": "8", "lockstepd": "8", "lockstep": "8", "lockstep.conf": "5",
         "ocf_lockstep_drbd": "7", "lockstep-fence-handler": "8", "drbd.service": "8", "drbddisk": "8",
         "lockstep-exporter": "8", "drbdmon": "8"}
SECTIONS = ["NAME", "SYNOPSIS", "DESCRIPTION", "COMMANDS", "OPTIONS", "EXIT STATUS", "FILES",
            "ENVIRONMENT", "EXAMPLES", "SEE ALSO"]
OF_AGENTS = ["NAME", "SYNOPSIS", "DESCRIPTION", "PARAMETERS", "ACTIONS", "EXIT STATUS", "FILES",
             "EXAMPLES", "SEE ALSO"]
# Of what is configured, and not typed.
OF_SHORT_PAGES = ["NAME", "SYNOPSIS", "DESCRIPTION", "EXAMPLES", "SEE ALSO"]


def environment(locale):
    kept = {key: value for key, value in os.environ.items()
            if not key.startswith(("MAN", "GROFF", "LC_", "LANG"))}
    return {**kept, "LC_ALL": locale, "MANWIDTH": "80",
            "LOCKSTEP_RUNTIME_DIRECTORY": "/nonexistent"}


def formatted(path, locale="C.UTF-8"):
    """The page as `man` shows it to a pipe, and its warnings."""
    if shutil.which("man"):
        words = ["man", "--warnings", "-l", path]
    else:
        device = "-Tutf8" if "UTF-8" in locale else "-Tascii"
        words = ["groff", "-t", "-man", "-ww", "-P-cbou", device, path]
    done = subprocess.run(words, env=environment(locale), stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, check=False)
    text = re.sub(r".\x08", "", done.stdout.decode(errors="replace"))
    warnings = done.stderr.decode(errors="replace")
    return text, warnings if done.returncode == 0 else f"exit {done.returncode}\n{warnings}"


def said(*words):
    done = subprocess.run(words, env=environment("C"), stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False)
    return done.stdout.decode()


def has_entry(text, name):
    """A line of its own that begins with the name, less indented than its description."""
    return re.search(rf"^ {{3,14}}{re.escape(name)}(?![\w-])", text, re.M) is not None


class Checks(Tap):
    def same(self, name, missing):
        missing = sorted(missing)
        self.result(name, not missing, "\n".join(map(str, missing)))


class Programs:
    """What the programs print about themselves."""

    def __init__(self, given):
        self.given = given

    def drbdadm_verbs(self):
        help_text = said(self.given.drbdadm, "help").split("COMMANDS:")[1]
        hidden = said(self.given.drbdadm, "hidden-commands")
        listed = [line for line in (help_text + "\n" + hidden).split("\n")
                  if re.match(r"^ ?[a-z-]+( +[a-z-]+)? *$", line)]
        return {word for line in listed for word in line.split()} - {"nifty"}

    def drbdadm_options(self):
        return set(re.findall(r"^  (--[a-z-]+)", said(self.given.drbdadm, "help"), re.M))

    def drbdsetup_verbs(self):
        text = said(self.given.drbdsetup, "help").split("Commands are:")[1]
        return {word for line in text.split("\n") if line.startswith(" ") for word in line.split()}

    def drbdsetup_options(self, verb):
        text = re.sub(r"\s+", " ", said(self.given.drbdsetup, "help", verb))
        return set(re.findall(r"\[(--[A-Za-z0-9-]+)", text))

    def conf_options(self):
        found = {}
        for section, verb in (("disk", "attach"), ("net", "connect"),
                              ("options", "new-resource")):
            text = said(self.given.drbdsetup, "xml-help", verb)
            for name, rest in re.findall(r'<option name="([^"]+)"(.*?)</option>', text, re.S):
                default = re.search(r"<default>(.*?)</default>", rest)
                found[name] = (section, default.group(1) if default else None)
        return found

    def drbdmeta_verbs(self):
        usage = said(self.given.drbdmeta).split("COMMANDS:")[1]
        return set(re.findall(r"^  ([a-z-]+)", usage, re.M))

    def drbdlinks_words(self):
        """Commands and options."""
        usage = said(self.given.drbdlinks, "--help")
        return set(re.findall(r"^  ([a-z_-]+)  ", usage, re.M)) | set(
            re.findall(r"^  -., (--[a-z-]+)", usage, re.M))

    def engine_options(self):
        return set(re.findall(r"^  (--[a-z-]+)", said(self.given.engine, "--help"), re.M))

    def lockstepd_options(self):
        return self.options_of(said(self.given.lockstepd, "--help"))

    def lockstep_commands(self):
        """Each with its options; those of the program are those of ''."""
        usage = said(self.given.lockstep, "--help-all")
        verbs = re.findall(r"^  ([a-z-]+) ", usage.split("See the state:")[1], re.M)
        return {"": self.options_of(usage),
                **{verb: self.options_of(said(self.given.setup if verb in SETUP_VERBS
                                              else self.given.lockstep, verb, "--help"))
                   for verb in verbs}}

    @staticmethod
    def options_of(usage):
        return set(re.findall(r"^  (?:-\w,)?(--[\w-]+)", usage, re.M)) - {"--help", "--version"}


# Commands of lockstep that are a program of their own.
SETUP_VERBS = ("certificates", "doctor", "apply", "versions", "from-cman")
# Of connect alone, and no part of net {}.
NOT_IN_CONF = {"tentative", "discard-my-data", "alternate-address", "alternate-peer-address"}
# The verbs of drbdmeta that its usage does not show.
QUIET_VERBS = {"read-dev-uuid", "write-dev-uuid", "set-gi"}
# What the author of the installation notes looks for: page, pattern, and what stands there.
GREPS = [("drbd.conf", r"on-io-error handler", "detach"),
         ("drbd.conf", r"protocol prot-id", "Protocol A"),
         ("drbd.conf", r"^ *syncer", "rate"),
         ("drbdsetup", r"^ *syncer", "--rate")]


def grep(text, pattern, lines_after):
    """As grep -A."""
    lines = text.split("\n")
    found = [at for at, line in enumerate(lines) if re.search(pattern, line)]
    return "\n".join("\n".join(lines[at:at + lines_after + 1]) for at in found)


def check_format(checks, pages):
    of_files = ["NAME", "SYNOPSIS", "DESCRIPTION", "SECTIONS", "FILES", "EXAMPLES", "SEE ALSO"]
    for name in PAGES:
        text, warnings = pages[name]
        checks.same(f"{name} is formatted without warnings", [warnings] if warnings else [])
        wanted = {"drbd.conf": [*of_files, "HANDLERS"], "lockstep.conf": of_files,
                  "ocf_lockstep_drbd": OF_AGENTS, "drbd.service": OF_SHORT_PAGES,
                  "drbddisk": OF_SHORT_PAGES,
                  "lockstep-fence-handler": [*OF_SHORT_PAGES, "OPTIONS", "EXIT STATUS"],
                  "drbdmon": [*OF_SHORT_PAGES, "OPTIONS"],
                  "lockstep-exporter": [*OF_SHORT_PAGES, "OPTIONS", "EXIT STATUS"]}.get(name, SECTIONS)
        there = re.findall(r"^([A-Z][A-Z0-9. ]+)$", text, re.M)
        checks.same(f"{name} has all sections", set(wanted) - set(there))
        checks.same(f"{name} has no directive left over",
                    re.findall(r"(?<!\w)@[a-z]+ ?[a-z -]*@?", text))


def check_verbs(checks, pages, programs):
    for name, verbs, least in (("drbdadm", programs.drbdadm_verbs(), 75),
                               ("drbdsetup", programs.drbdsetup_verbs(), 38),
                               ("drbdmeta", programs.drbdmeta_verbs() | QUIET_VERBS, 15)):
        text = pages[name][0]
        checks.same(f"{name} tells of itself", [] if len(verbs) >= least else [len(verbs)])
        checks.same(f"{name} has an entry for each command",
                    {verb for verb in verbs if not has_entry(text, verb)})


def check_options(checks, pages, programs):
    conf = pages["drbd.conf"][0]
    options = {name: what for name, what in programs.conf_options().items()
               if name not in NOT_IN_CONF}
    checks.same("the table is not empty", [] if len(options) >= 50 else [len(options)])
    checks.same("drbd.conf has an entry for each option",
                {name for name in options if not has_entry(conf, name)})
    checks.same("drbdsetup has an entry for each option",
                {name for name in options if not has_entry(pages["drbdsetup"][0], f"--{name}")})
    wrong = set()
    for name, (_, default) in options.items():
        entry = re.sub(r"\s+", " ", grep(conf, rf"^ {{7}}{re.escape(name)} ", 9))
        if default and not re.search(rf"[Dd]efault {re.escape(default)}[a-z]?\.", entry):
            wrong.add(f"{name}: default {default}")
    checks.same("drbd.conf has the default of each option", wrong)
    setup = pages["drbdsetup"][0]
    missing = {f"{verb} {option}" for verb in programs.drbdsetup_verbs()
               for option in programs.drbdsetup_options(verb)
               if not re.search(rf"{option}(?![\w-])", setup)}
    checks.same("drbdsetup names each option of each command", missing)
    checks.same("drbdadm has its own options", {
        option for option in programs.drbdadm_options()
        if not re.search(rf"^ {{3,14}}.*{option}(?![\w-])", pages["drbdadm"][0], re.M)})
    words = programs.drbdlinks_words()
    checks.same("drbdlinks has an entry for each command and option", {
        word for word in words if not re.search(rf"^ {{3,14}}(-., )?{word}(?![\w-])",
                                                pages["drbdlinks"][0], re.M)}
        if len(words) >= 16 else words)
    engine = programs.engine_options()
    checks.same("lockstep-engine has an entry for each option", {
        option for option in engine if not has_entry(pages["lockstep-engine"][0], option)}
        if len(engine) >= 10 else {"none in its --help"})
    handler = programs.options_of(said(programs.given.handler, "follow", "--help"))
    checks.same("lockstep-fence-handler has an entry for each option", {
        option for option in handler if not re.search(rf"^ {{3,14}}.*{option}(?![\w-])",
                                                      pages["lockstep-fence-handler"][0], re.M)}
        if len(handler) >= 15 else {"too few in its --help"})


def check_daemon(checks, pages, programs):
    options = programs.lockstepd_options()
    checks.same("lockstepd has an entry for each option", {
        option for option in options if not re.search(rf"^ {{3,14}}.*{option}(?![\w-])",
                                                      pages["lockstepd"][0], re.M)}
        if len(options) >= 6 else options)
    commands = programs.lockstep_commands()
    text = pages["lockstep"][0]
    checks.same("lockstep has an entry for each command", {
        verb for verb in commands if verb and not has_entry(text, verb)}
        if len(commands) >= 10 else set(commands))
    checks.same("lockstep names each option of each command", {
        f"{verb} {option}" for verb, options in commands.items() for option in options
        if not re.search(rf"{option}(?![\w-])", text)})


def check_agent(checks, pages, programs):
    """Of what a cluster manager reads nothing is left out."""
    names = re.findall(r'<(?:parameter|action) name="([^"]+)"', said(programs.given.agent, "meta-data"))
    checks.same("ocf_lockstep_drbd has an entry for each parameter and action", {
        name for name in names if not has_entry(pages["ocf_lockstep_drbd"][0], name)}
        if len(names) >= 20 else set(names))


def check_handlers(checks, pages, programs):
    """What each handler does by itself is in the manual as in its --help."""
    text = re.sub(r"\s+", " ", pages["lockstep"][0])
    wrong = set()
    defaults = 0
    for verb in programs.lockstep_commands():
        usage = re.sub(r"\s+", " ", said(programs.given.lockstep, verb, "--help")) if verb else ""
        own = re.search(r"sets another: ([^.]+)\.", usage)
        if own:
            defaults += 1
            if not re.search(rf" {verb} \[resource\] [^:]*Default: {own.group(1)}\.", text):
                wrong.add(f"{verb}: {own.group(1)}")
    checks.same("lockstep has the default of each handler", wrong if defaults >= 13 else {defaults})


def check_messages(checks, pages):
    """Every number that drbdsetup can print: drbd.h has 101 to 176, and state changes to -21."""
    text = pages["drbdsetup"][0]
    numbers = [*range(101, 177), *range(-21, -3), -2, -1]
    checks.same("drbdsetup explains each number of a message",
                {number for number in numbers if not has_entry(text, f"({number})")})


def check_greps(checks, given):
    for locale in ("C", "C.UTF-8"):
        for name, pattern, expected in GREPS:
            text = formatted(f"{given.pages}/{name}.{PAGES[name]}", locale)[0]
            found = re.sub(" +", " ", grep(text, pattern, 13))  # justified lines are padded
            checks.same(f"man {name} | grep -A '{pattern}' in {locale}",
                        [] if expected in found else [f"{expected} is not in:\n{found}"])


def main():
    arguments = argparse.ArgumentParser()
    for name in ("pages", "drbdadm", "drbdsetup", "drbdmeta", "drbdlinks", "engine", "lockstepd",
                 "lockstep", "agent", "setup", "handler"):
        arguments.add_argument(f"--{name}", required=True)
    given = arguments.parse_args()
    if not shutil.which("man") and not shutil.which("groff"):
        print("Bail out! neither man nor groff is installed")
        return 1
    checks = Checks()
    pages = {name: formatted(f"{given.pages}/{name}.{section}")
             for name, section in PAGES.items()}
    programs = Programs(given)
    check_format(checks, pages)
    check_verbs(checks, pages, programs)
    check_options(checks, pages, programs)
    check_daemon(checks, pages, programs)
    check_agent(checks, pages, programs)
    check_handlers(checks, pages, programs)
    check_messages(checks, pages)
    check_greps(checks, given)
    return checks.end()


if __name__ == "__main__":
    sys.exit(main())
