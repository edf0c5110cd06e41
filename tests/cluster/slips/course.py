"""An administrator's slips on one service, and the judgement of each verdict that follows."""

import itertools
import re
import time

from harness.checks import SLOWNESS, Failed, expect, same, until
from harness.real_services import Slip
from harness.resources import peer_devices, status
from harness.servers import SERVICE_ADDRESS

# A verdict counts once it has stood for so long, because the probes need a moment to notice a change.
SETTLED_S = 4 * SLOWNESS
# For a standby; a third node votes or has a replica too.
NODE_SLIPS = {
    "detaches its disk": Slip("drbdadm detach r0", "drbdadm attach r0"),
    "is disconnected": Slip("drbdadm disconnect r0", "drbdadm adjust r0"),
    "stops lockstepd": Slip("systemctl stop lockstepd", "systemctl start lockstepd"),
}
# None of them is evidence, so none may end a "Not safe".
HABITS = {
    "a comment is applied": "echo '# checked' >>/etc/lockstep.conf; lockstep apply --yes",
    "lockstepd is reloaded": "lockstep reload",
    "lockstepd is restarted": "systemctl restart lockstepd",
}


class Course:
    settled_s = SETTLED_S

    def __init__(self, site, service, draw, is_pacemakers, address=SERVICE_ADDRESS):
        self.address = address
        self.site, self.service, self.draw, self.is_pacemakers = site, service, draw, is_pacemakers
        self.primary = site.alpha
        self.numbers = itertools.count(1)
        self.acknowledged = set()

    @staticmethod
    def tell(text):
        print(f"# {time.strftime('%T')} {text}", flush=True)

    def standbys(self):
        return [each for each in self.site.servers if each is not self.primary]

    # --- the client ---

    def write(self, address=None):
        for record in itertools.islice(self.numbers, 3):
            if self.service.store(address or self.address, record):
                self.acknowledged.add(record)

    def finds_all_records(self, address=None):
        address = address or self.address
        found = until(lambda: (records := self.service.records(address)) is not None and [records],
                      f"the client gets an answer at {address}", 120)[0]
        same(sorted(self.acknowledged - found), [])

    # --- the verdict ---

    def settled_verdict(self):
        said, since = "", time.monotonic()

        def has_settled():
            nonlocal said, since
            if (now := self.site.verdict("r0", self.primary)) != said:
                said, since = now, time.monotonic()
            return re.search(r"Safe:|Not safe", said) and time.monotonic() - since > self.settled_s
        until(has_settled, lambda: f"a lasting verdict; the last one is: {said}", 120)
        self.tell(said)
        return said

    def lies_outside(self, path):
        """It must be the real place, and not a link that leads there."""
        devices = [self.primary.run("stat", "--format=%d", each) for each in (path, "/srv/r0")]
        return self.primary.run("realpath", "--canonicalize-existing", path) == f"{path}\n" and devices[0] != devices[1]

    def current_standbys(self):
        return [each for each in peer_devices(self.primary).values()
                if (each["replication-state"], each["peer-disk-state"]) == ("Established", "UpToDate")]

    def stopped_daemons(self):
        return [each.name for each in self.site.nodes if each.try_run("systemctl", "is-active", "lockstepd").returncode]

    def causes(self):
        """Each cause is checked without asking lockstepd."""
        return {
            r"(?:writes|keeps data in) (/[^ ,]+)": self.lies_outside,
            r"nothing of the service listens at its address (\d[\d.]*\d)": lambda address: self.service.records(address) is None,
            r"(\w+) is in sync, but its lockstepd is offline": lambda name: name in self.stopped_daemons() and self.current_standbys(),
            r"no online node would have current data. (?:See|Start)": lambda: not self.current_standbys(),
            r"the peer's disk is missing": lambda: status(self.standbys()[0])["devices"][0]["disk-state"] == "Diskless",
            r"a host or a disk is missing|would have no quorum": lambda: len(self.current_standbys()) < len(self.standbys()),
            r"Start lockstepd on (\w+)": lambda name: name in self.stopped_daemons(),
        }

    def cause_is_true(self, said):
        for pattern, is_true in self.causes().items():
            if found := re.search(pattern, said):
                return is_true(*found.groups())
        raise Failed(f"no slip explains this cause: {said}")

    def judge(self, repair):
        """Ends with a disturbance, and with all nodes back."""
        self.write()
        said = self.settled_verdict()
        if "Not safe" in said:
            expect(self.cause_is_true(said), f"the named cause is false: {said}")
            said = self.after_a_habit()
        if "Not safe" in said:
            expect(self.cause_is_true(said), f"the named cause is false: {said}")
            expect(repair, f"nothing is left to repair: {said}")
            repair()
            self.site.until_safe("r0", self.primary)
            self.write()
            said = self.settled_verdict()
            expect("Safe:" in said, f"after the repair: {said}")
        self.disturb()

    def disturb(self):
        self.cut_power()

    def after_a_habit(self):
        habit = self.draw.choice(sorted(HABITS))
        if self.stopped_daemons():
            habit = "lockstepd is reloaded"  # the others need all daemons, or a majority without this one
        self.tell(habit)
        self.primary.shell(HABITS[habit], seconds=120)
        return self.settled_verdict()

    def cut_power(self):
        lost = self.primary
        self.tell(f"{lost.name} loses power")
        with self.site.without_power(lost):
            self.finds_all_records()
            self.primary, = (each for each in self.standbys() if status(each)["role"] == "Primary")
        lost.wait_for_boot()
        self.until_whole()

    def until_whole(self):
        until(lambda: len(self.current_standbys()) == len(self.standbys()), "all replicas are in sync", 120)
        until(lambda: len(self.site.status(self.primary).get("members", [])) == len(self.site.nodes), "all daemons are online", 60)

    # --- the administrator ---

    def run(self, node, script, restarts=False):
        node.shell(f"set -e; {script}", seconds=120)
        if restarts:
            node.shell("crm_resource --restart --resource r0-service" if self.is_pacemakers else "lockstep --wait 120 restart r0",
                       seconds=180)

    def add_existing_server(self):
        site, service = self.site, self.service
        settings = [each for each in service.settings if self.draw.random() < 0.4]
        self.tell(f"{service.recipe} with {', '.join(settings) or 'the defaults'}")
        site.on(site.servers, service.install)
        site.on(site.servers, lambda node: [self.run(node, service.settings[each]) for each in settings])
        service.start(site.alpha)
        self.write(site.alpha.address)
        same(len(self.acknowledged), 3)
        done = site.try_add(site.alpha, "r0", service.recipe)
        if done.returncode != 0:
            expect(service.correction and settings, f"add has refused:\n{done.stdout}")
            self.tell(f"add refuses: {' '.join(done.stdout.split())[-250:]}")
            self.finds_all_records(site.alpha.address)
            self.run(site.alpha, service.correction)
            site.add(site.alpha, "r0", service.recipe)
        site.record(site.alpha, "r0")
        self.until_whole()
        self.finds_all_records()
        self.judge(lambda: self.run(self.primary, service.repair or "false", restarts=True))

    def slip_of_the_service(self):
        name, slip = self.draw.choice(sorted(self.service.slips.items()))
        self.tell(name)
        self.run(self.primary, slip.script, slip.restarts)
        self.judge(lambda: self.run(self.primary, slip.repair or "false", slip.restarts))

    def slip_on_another_node(self):
        name, slip = self.draw.choice(sorted(NODE_SLIPS.items()))
        others = [each for each in self.site.nodes if each is not self.primary] if "lockstepd" in name else self.standbys()
        node = self.draw.choice(others)
        self.tell(f"{node.name} {name}")
        self.run(node, slip.script)
        self.judge(lambda: self.run(node, slip.repair))
