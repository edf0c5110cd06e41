"""Inspects and writes /dev/drbd0 from a node."""


def number(node):
    return node.run("lsblk", "-dnro", "MAJ:MIN", "/dev/drbd0").strip()


def write(node, word, path="/dev/drbd0"):
    node.shell(f"printf {word} | dd of={path} conv=fsync status=none")
