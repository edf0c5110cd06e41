"""Random trees with links for drbdlinks, and the configuration that names them."""
import os

from harness.drbdlinks.surroundings import PLACE, SHARED, write

NAMES = ("httpd", "pg sql", "it's", 'a"b', "$(touch X)", "`id`;x", "*", "-rf", "ü", "a\\b")
KINDS = ("file", "directory", "empty directory", "link", "dangling link", "nothing")


def make(path, kind, text):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    if kind == "file":
        write(path, text, 0o640)
    elif kind == "directory":
        write(f"{path}/inner/file", text)
        os.chmod(path, 0o750)
    elif kind == "empty directory":
        os.makedirs(path)
    elif kind == "link":
        write(f"{PLACE}/elsewhere/{text}", text)
        os.symlink(f"{PLACE}/elsewhere/{text}", path)
    elif kind == "dangling link":
        os.symlink("nowhere", path)


class RandomTree:
    """`kinds`: of what stands at the sources; `bind`: whether some are to be mounts."""

    def __init__(self, rng, kinds=KINDS, names=NAMES, bind=True):
        self.links = []
        for name in rng.sample(names, rng.randint(1, 4)):
            source = f"{PLACE}/local/{rng.choice(('etc', 'var'))}/{name}"
            is_bound = bind and rng.random() < 0.4
            there = rng.choice(("file", "directory") if is_bound else
                               ("file", "directory", "nothing"))
            self.links.append((source, rng.choice(kinds), is_bound, there))

    def build(self):
        for number, (source, kind, _, there) in enumerate(self.links):
            os.makedirs(os.path.dirname(source), exist_ok=True)
            make(source, kind, f"local {number}")
            make(SHARED + source, there, f"shared {number}")

    def configuration(self):
        lines = [f"mountpoint({SHARED!r})", "selinux(0)"]
        for source, _, is_bound, _ in self.links:
            lines += [f"usebindmount({int(is_bound)})", f"link({source!r})"]
        return "\n".join(lines) + "\n"

    def __str__(self):
        return "\n".join(map(str, self.links))
