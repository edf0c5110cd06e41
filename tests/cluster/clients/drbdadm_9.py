"""Replaces our drbdadm on the nodes by Debian's drbdadm 9."""

import shutil


def install_drbdadm_9(cluster):
    original = shutil.copy("/usr/sbin/drbdadm", cluster.directory)
    for node in cluster.nodes:
        # It speaks 9 where modinfo finds no module.
        node.shell("ln -sf /bin/false /usr/sbin/modinfo; mv /usr/sbin/drbdadm /usr/sbin/drbdadm-ours; "
                   f"cp '{original}' /usr/sbin/drbdadm")
