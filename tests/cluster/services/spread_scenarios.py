"""Thirty resources that are spread over three nodes, and the page's picture of them.

    spread_scenarios.py STAGE     prints TAP
"""

import collections
import sys

from harness import disks
from harness.browser import WIDTH, Browser, start_exporter
from harness.checks import expect, has, same, until
from harness.pictures import keep_image
from harness.runner import main, run_scenarios
from harness.service_cluster import service_cluster

PAGE = "http://127.0.0.1:9942/"
# From now on the page reads that every service has failed.
SHOW_FAILED = ("const real = fetch; window.fetch = async (...given) => new Response("
               "(await (await real(...given)).text()).replace(/\"services\":\"\\w+\"/g, '\"services\":\"failed\"')); 0")
ROWS = "[...document.querySelectorAll('#picture tbody tr:not(.why)')].map(row => row.innerText.split(/\\s+/).join(' '))"


def are_spread(it, **wanted):
    until(lambda: collections.Counter(it.places().values()) == wanted, f"the resources are spread as {wanted}", 90)
    return it.places()


def they_start_evenly(it):
    it.create()
    it.apply(it.alpha, "common { promotion self; placement spread; }\n")
    are_spread(it, alpha=10, beta=10, gamma=10)
    has(it.alpha.run("lockstep", "rebalance"), "No resource needs to move")


def the_picture_has_a_column_for_each_node_and_problems_first(it):
    start_exporter(it.alpha)
    with Browser(it.alpha, PAGE) as page:
        until(lambda: len(page.value(ROWS) or ()) == 30, "a row for each resource", 60)
        same(page.value("document.querySelector('#picture thead').innerText").split(),
             "alpha 10 Primary beta 10 Primary gamma 10 Primary".split())
        name = next(name for name in reversed(it.names) if it.places()[name] == "alpha")
        it.gamma.shell(f"for id in 0 1; do drbdsetup peer-device-options {name} $id 0 --c-plan-ahead=0 --resync-rate=250K; "
                       f"done; drbdadm invalidate {name}")
        until(lambda: page.value(ROWS)[0].startswith(name) and page.value("document.querySelector('#picture progress')?.value"),
              "the resync is in the first row")
        sentences = page.value("[...document.querySelectorAll('.why th, article > p:not(.volume)')]"
                               ".map(each => each.textContent).filter(Boolean)")
        same(sorted(sentences), sorted(set(sentences)))
        keep_image("cluster.png", page.picture())
        it.gamma.run("drbdadm", "adjust", name)
        page.value(SHOW_FAILED)
        until(lambda: page.value("document.querySelectorAll('#picture .failed').length") == 30, "no Primary is green")
    it.whole()


def the_resources_of_a_lost_node_are_spread_and_no_other_moves(it):
    before = it.places()
    it.power_off(it.gamma)
    after = are_spread(it, alpha=15, beta=15)
    same({before[name] for name in before if before[name] != after[name]}, {"gamma"})


def rebalance_moves_as_few_as_needed(it):
    before = it.places()
    it.start(it.gamma)
    it.whole()
    it.until_safe()  # the record lists gamma before its daemon has reported that it can take over
    same(it.alpha.run("lockstep", "rebalance", "--dry-run").count("would move"), 10)
    same(it.places(), before)
    it.beta.run("lockstep", "rebalance", seconds=120)
    after = are_spread(it, alpha=10, beta=10, gamma=10)
    same(sum(before[name] != after[name] for name in before), 10)


def two_hundred_rows_fit_a_phone_and_can_be_filtered(it):
    it.alpha.shell("for each in $(seq 170); do lockstep create planned$each --in-sync alpha; done", seconds=180)
    with Browser(it.alpha, PAGE) as page:
        until(lambda: len(page.value(ROWS) or ()) == 200, "a row for each resource", 60)
        expect(page.value(ROWS)[0].startswith("planned"), "the resources that run nowhere are not first")
        expect(page.value("document.documentElement.scrollWidth") <= WIDTH, "the page is wider than a phone")
        page.value("document.getElementById('filter').focus()")
        page.call("Input.insertText", text="r17")
        until(lambda: [each.split()[0] for each in page.value(ROWS)] == ["r17"], "only that resource is shown")


def run():
    disks.LOOP_NODES = 400  # a disk and a device for each replica, and those of other tests
    with service_cluster("spread", sys.argv[1], [f"r{number}" for number in range(30)], 8 << 20) as it:
        failed = run_scenarios([
            they_start_evenly,
            the_picture_has_a_column_for_each_node_and_problems_first,
            the_resources_of_a_lost_node_are_spread_and_no_other_moves,
            rebalance_moves_as_few_as_needed,
            two_hundred_rows_fit_a_phone_and_can_be_filtered,
        ], it, is_story=True)
        if failed:
            it.tell_all()
        return failed


if __name__ == "__main__":
    main(run)
