"""Three nodes and three services: a database, a shop that must run with it, and a web server. One edit starts
them. A customer of the shop keeps count while their node loses its power."""

import contextlib
import time

from harness.checks import expect, same, until
from harness.corosync import CorosyncCluster
from harness.daemons import ENVIRONMENT
from harness.resources import NAMES
from harness.service_cluster import ServiceCluster

from demo_failover import ADDRESS, HERE, Orders
from demo_steps import answer, say, show

MAIL = "/var/mail/admin"
POLICY = f"""common {{ promotion self; placement spread; }}
handlers {{ notify command "cat >>{MAIL}"; }}
resource db {{
    services {{
        mount /dev/drbd0 /var/lib/orders ext4;
        command orders {{ start "orders start 5001"; stop "orders stop"; monitor "orders status"; }}
    }}
}}
resource shop {{
    with db;
    services {{
        mount /dev/drbd1 /srv/shop ext4;
        command shop {{ start "keep start shop"; stop "keep stop shop"; monitor "keep status shop"; }}
        address {ADDRESS}/24 eth0 {{ stop-limit 2; }}
    }}
}}
resource web {{
    services {{
        mount /dev/drbd2 /srv/web ext4;
        command web {{ start "keep start web"; stop "keep stop web"; monitor "keep status web"; }}
    }}
}}
"""
# These nodes have no systemd.
KEEP = """#!/bin/sh
case $1 in
start) start-stop-daemon --start --oknodo --background --make-pidfile --pidfile "/run/$2.pid" --startas "/usr/bin/$2" ;;
stop) start-stop-daemon --stop --oknodo --retry 5 --remove-pidfile --pidfile "/run/$2.pid" ;;
status) start-stop-daemon --status --pidfile "/run/$2.pid" ;;
esac
"""
WEB = "#!/bin/sh\nexec python3 -m http.server --directory /srv/web 8080\n"


class ClusterStory:
    hints = ("Edit /etc/lockstep.conf on any node, and run lockstep apply. Try also: lockstep versions,\n"
             f"lockstep evict shop --dry-run, lockstep restart db, lockstep drain, cat {MAIL}.")

    def __init__(self, name, stage):
        self.cluster = CorosyncCluster(name, stage, NAMES, real_time=True, encrypted=True, environment=ENVIRONMENT)
        self.left = contextlib.ExitStack()
        self.services = None
        self.orders = None
        self.shop_node = self.web_node = self.idle_node = None

    def __enter__(self):
        with contextlib.ExitStack() as entered:
            entered.enter_context(self.cluster)
            for node in self.cluster.nodes:
                for program in ("orders", "shop", "customer"):
                    node.put_program(f"{HERE}/{program}.py", program)
            self.services = ServiceCluster(self.cluster, ["db", "shop", "web"], 64 << 20)
            self.left = entered.pop_all()
        return self

    def __exit__(self, *how):
        self.left.__exit__(*how)

    def tell(self, steps):
        self.make_the_cluster(steps)
        self.apply_one_edit(steps)
        self.lose_a_node(steps)
        self.let_it_return(steps)

    def make_the_cluster(self, steps):
        steps.step("three nodes with corosync and lockstepd, and three resources with a replica on each")
        self.services.create("drbdadm primary all; for each in 0 1 2; do mkfs.ext4 -q /dev/drbd$each; done; "
                             "drbdadm secondary all")
        for node in self.cluster.nodes:
            node.write("/usr/bin/keep", KEEP)
            node.write("/usr/bin/web", WEB)
            node.shell(f"chmod +x /usr/bin/keep /usr/bin/web; mkdir -p /var/lib/orders /srv/shop /srv/web; : >{MAIL}")

    def apply_one_edit(self, steps):
        gamma = self.services.gamma
        steps.step("the administrator edits lockstep.conf on gamma only")
        gamma.write("/etc/lockstep.conf", POLICY)
        show(gamma, "lockstep", "apply", "--yes")
        self.services.until_safe()
        places = self.services.places()
        expect(places["shop"] == places["db"] != places["web"], f"the services are placed as {places}")
        by_name = {each.name: each for each in self.cluster.nodes}
        self.shop_node, self.web_node = by_name.pop(places["shop"]), by_name.pop(places["web"])
        self.idle_node, = by_name.values()
        self.orders = Orders(self.web_node)
        self.orders.wait_for(self.shop_node)
        show(gamma, "lockstep", "status")
        steps.proof("the shop runs with its database, and the web server on another node")

    def mail(self):
        return "".join(node.run("cat", MAIL) for node in self.services.online())

    def lose_a_node(self, steps):
        lost, heir = self.shop_node, self.idle_node
        self.orders.wait_for(lost, time.time() + 1)
        steps.step(f"{lost.name}'s plug is pulled while the shop takes orders")
        pulled = time.time()
        self.services.power_off(lost)
        self.orders.wait_for(heir)
        began, ended = self.orders.pause(pulled)
        say(f"The customer waited {ended - began:.2f} s between two confirmations")
        self.services.run_on(db=heir.name, shop=heir.name, web=self.web_node.name)
        show(heir, "lockstep", "status")
        steps.proof("the database and the shop moved together to the idle node, and the web server stayed")
        self.orders.check(steps, "after the death of their node")
        until(lambda: "resource shop: moved" in self.mail(), "the notification")
        say("The administrator was told:")
        answer(self.mail())
        same(self.mail().count(f"\nresource db: moved from {lost.name} to {heir.name}"), 1)
        steps.proof("the failover was notified once")

    def let_it_return(self, steps):
        steps.step(f"{self.shop_node.name} has power again")
        self.services.start(self.shop_node)
        self.services.whole()
        show(self.shop_node, "lockstep", "explain", "shop")
        expect(self.services.places()["shop"] == self.idle_node.name, "the shop has moved without a reason")
        self.orders.check(steps, "after the resync")

    def tell_what_is_known(self):
        self.services.tell_all()

    def leave(self):
        self.orders.end()

    def stay(self):
        """Nothing of this story runs outside the nodes."""
