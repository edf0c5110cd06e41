"""Copies files between nodes, which have no sshd."""

import os
import re


def copy_files(source, directory, target, to):
    target.shell(f"mkdir -p {to} && base64 -d | tar -xC {to}", stdin=source.shell(f"tar -cC {directory} . | base64"))


def run_scp_lines(source, text):
    """Runs each scp command of the text with a local SFTP server, and passes what arrives on to the named node."""
    for arguments, host, path in re.findall(r"^scp (.*) (\w+):(/\S+)", text, re.M):
        parent, name = os.path.split(path)
        source.shell(f"rm -rf /tmp/sent && mkdir /tmp/sent && "
                     f"scp -D /usr/lib/openssh/sftp-server {arguments} {host}:/tmp/sent/{name}")
        copy_files(source, "/tmp/sent", next(each for each in source.cluster.nodes if each.name == host), parent)
