"""The borders of the rooms, as the compiler sees them:

    rooms.py BUILD

Every header compiles alone: most are the first include of a source that is compiled alone
(`./check packages`), the others are compiled here. And a room sees no other room than the table in
doc/architecture.md allows it.
"""

import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import shutil
import subprocess
import sys

from clang_tidy import content, sources_of

INCLUDE = re.compile(r'\s*#\s*include\s+["<]([^">]+)[">]')
PAGE = "doc/architecture.md"
ROW = re.compile(r"\| (`[^|]*`) \| [^|]* \| ([^|]*) \|")


def first_include(path):
    with open(path, encoding="utf-8") as file:
        for line in file:
            found = INCLUDE.match(line)
            if found:
                return found.group(1)
    return None


class Compiler:
    """Compiles a few lines as the sources of a directory are compiled."""

    launcher = ["ccache"] if shutil.which("ccache") else []

    def __init__(self, build):
        self.build = build
        with open(f"{build}/compile_commands.json", encoding="utf-8") as file:
            self.entries = json.load(file)

    def flags(self, directory, header=None):
        """Of a source in the directory, or below it, that includes the header; or else None."""
        # The directory's own sources come first: a room below it sees other headers.
        for entry in sorted(self.entries, key=lambda each: f" -o {directory}/CMakeFiles/" not in each["command"]):
            sources = [source for source in map(os.path.relpath, sources_of(entry["file"]))
                       if source.startswith(f"{directory}/")]
            if not any(header is None or f'{header}"' in content(source) for source in sources):
                continue
            # The precompiled headers would hide a missing include.
            words = shlex.split(re.sub(r" (-Xclang )?-include(-pch)? (-Xclang )?\S*cmake_pch\.hxx\S*", "", entry["command"]))
            return [*words[:words.index("-o")], "-iquote", os.path.abspath(directory)]
        return None

    def run(self, directory, text, *more, header=None):
        """(whether it compiles, what was said, what was printed: with -E)"""
        flags = self.flags(directory, header) or self.flags(directory) or (
            self.flags("tests", header))
        if flags is None:
            return False, f"nothing in {directory} is compiled", ""
        # A file of the same name each time: ccache knows what was compiled there before.
        name = hashlib.sha256(f"{directory} {text}".encode()).hexdigest()[:16]
        source = f"{self.build}/rooms-alone/{name}.cpp"
        os.makedirs(os.path.dirname(source), exist_ok=True)
        with open(source, "w", encoding="utf-8") as file:
            file.write(text)
        done = subprocess.run([*self.launcher, *flags, "-O0", "-g0", *more, source, "-o",
                               "-" if "-E" in more else f"{source}.o"],
                              text=True, cwd=self.build, stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        return done.returncode == 0, done.stderr, done.stdout


def headers_not_alone(files, compiler):
    """[what is wrong], how many headers there are"""
    headers = [each for each in files if each.endswith(".hpp")]
    proven = set()
    for source in files:
        if source.endswith(".cpp"):
            name = first_include(source)
            if name:
                proven |= {name, f"tests/{name}",
                           os.path.normpath(f"{os.path.dirname(source)}/{name}")}
    others = [each for each in headers if each not in proven]

    def compile_alone(path):
        directory, header = os.path.split(path)
        included = header if path.startswith("tests/") else path
        if directory == "cmake":  # it has no sources, and its headers are precompiled for rooms
            directory, included = "kernel/base", os.path.abspath(path)
        good, said, _ = compiler.run(directory, f'#include "{included}"\n', "-c", header=header)
        return [] if good else [f"{path} does not compile alone:\n{said}"]
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        wrong = [line for lines in pool.map(compile_alone, others) for line in lines]
    return wrong, len(headers)


def allowed_by_the_page():
    """Room -> the rooms that it may use, directly or through them."""
    direct = {}
    with open(PAGE, encoding="utf-8") as file:
        for line in file.read().partition("\n## Modules\n")[2].splitlines():
            row = ROW.match(line)
            if not row:
                continue
            names = re.findall(r"`([^`]+)`", row.group(1))
            parent = os.path.dirname(names[0])
            for name in names:
                room = name if "/" in name or not parent else f"{parent}/{name}"
                if os.path.isfile(f"{room}/CMakeLists.txt"):
                    direct[room] = row.group(2).strip()
    out, before = {}, []
    for room, text in direct.items():
        words = re.split(r",\s*", text.replace("the above", ", ".join(before)))
        used = {room}
        for word in filter(None, words):
            if word == "all of kernel":
                used |= {each for each in direct if each.startswith("kernel/")}
            for each in direct:
                if each in (word, f"kernel/{word}", f"agent/{word}"):
                    used |= {each} | out.get(each, set())
        out[room] = used
        before.append(room)
    return out


def borders_open(files, compiler):
    """[what is wrong], how many pairs were tried"""
    allowed = allowed_by_the_page()
    sample = {}
    for path in files:
        if path.endswith(".hpp"):
            sample.setdefault(os.path.dirname(path), path)
    closed = {room: [sample[other] for other in allowed if other not in allowed[room] and other in sample]
              for room in allowed if room in sample}

    def look_out(room):
        text = "".join(f'#if __has_include("{header}")\n"{header}"\n#endif\n' for header in closed[room])
        good, said, printed = compiler.run(room, text, "-E", "-P")
        seen = re.findall(r'^"(.*)"$', printed, re.M)
        return [f"{room} can include {header}, which {PAGE} does not allow" for header in seen] + (
            [] if good else [f"{room}:\n{said}"])
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        wrong = [line for lines in pool.map(look_out, closed) for line in lines]
    return wrong, sum(map(len, closed.values()))


def main():
    build = os.path.abspath(sys.argv[1])
    os.chdir(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    files = subprocess.run(["git", "ls-files"], stdout=subprocess.PIPE, text=True,
                           check=True).stdout.splitlines()
    compiler = Compiler(build)
    alone, headers = headers_not_alone(files, compiler)
    borders, pairs = borders_open(files, compiler)
    print("\n".join(alone + borders))
    print(f"{headers} headers compile alone, or begin a source" if not alone else f"{len(alone)} do not")
    print(f"{pairs} forbidden includes fail" if not borders else f"{len(borders)} do not")
    return 1 if alone or borders or not headers or not pairs else 0


if __name__ == "__main__":
    sys.exit(main())
