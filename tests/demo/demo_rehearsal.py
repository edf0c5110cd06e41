"""Three nodes that boot a Debian with PostgreSQL. The standby lacks a locale, and a rehearsal finds that."""

import contextlib

from harness.checks import ended
from harness.servers import server_cluster

from demo_steps import answer, say, show

LOCALE = ("localedef", "-i", "de_DE", "-f", "UTF-8", "de_DE.UTF-8")


class RehearsalStory:
    def __init__(self, name, stage):
        self.opening = server_cluster(name, stage)
        self.left = contextlib.ExitStack()
        self.site = None

    def __enter__(self):
        say("\nThree nodes boot a Debian of their own. The first run downloads it.")
        self.site = self.left.enter_context(self.opening)
        return self

    def __exit__(self, *how):
        self.left.__exit__(*how)

    def rehearse(self, code, *words):
        say("alpha# lockstep rehearse db")
        done = self.site.alpha.try_run("lockstep", "rehearse", "db", seconds=300)
        answer(done.stdout)
        ended(done, code, *words)

    def tell(self, steps):
        site = self.site
        steps.step("lockstep add makes PostgreSQL highly available")
        site.alpha.shell("systemctl start postgresql@$(ls /usr/lib/postgresql)-main")
        site.add(site.alpha, "db", "postgresql")
        site.until_safe("db")
        steps.step("somebody installs a locale on the Primary only, and uses it")
        show(site.alpha, *LOCALE)
        site.alpha.shell("pg_conftool $(ls /usr/lib/postgresql) main set lc_monetary de_DE.UTF-8; sync -f /srv/db")
        steps.step("the standby rehearses a failover, while the service goes on")
        self.rehearse(1, "lc_monetary")
        answer(site.until_verdict("db", "Not safe", site.alpha))
        steps.proof("a rehearsal has found the broken standby")
        steps.step("the standby gets the locale")
        show(site.beta, *LOCALE)
        self.rehearse(0, "has passed")
        answer(site.until_verdict("db", "A rehearsal on beta passed", site.alpha))
        steps.proof("the verdict says how long a failover would take")

    def tell_what_is_known(self):
        self.site.tell_all()
