"""Creates a new pair or a new mesh on the same three nodes, for programs that alternate between both."""

from harness.resources import resource_text


def configure_pair(mesh, net=""):
    mesh.take_down()
    for node in mesh.nodes[:2]:
        node.write("/etc/drbd.conf", resource_text("r0", mesh.nodes[:2], net=f"connect-int 1; {net}",
                                                   disk_options="c-min-rate 0;"))
        node.run("blkdiscard", "--force", "--zeroout", "/dev/sdb1")
    return mesh.nodes[:2]


def pair_is_in_sync(mesh):
    for node in mesh.nodes[:2]:
        node.wait_for("Connected", "UpToDate/UpToDate")


def fresh_pair(mesh, net=""):
    for node in configure_pair(mesh, net):
        node.shell("drbdadm --force create-md r0 && drbdadm up r0")
    mesh.alpha.shell("drbdadm wait-connect r0 && drbdadm primary --force r0")
    pair_is_in_sync(mesh)
    return mesh.nodes[:2]


def fresh_mesh(mesh, **how):
    """create-md would convert the metadata that a pair has left."""
    configure_pair(mesh)
    mesh.fresh(**how)
