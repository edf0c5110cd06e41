"""The page of lockstep-exporter in a real browser. Only the last scenario loads it again.

    page_scenarios.py STAGE     prints TAP
"""

import re
import sys
import time

from harness.browser import WIDTH, Browser, start_exporter
from harness.checks import expect, until
from harness.nodes import Cluster
from harness.pair import Pair
from harness.pictures import keep_image
from harness.runner import main, run_scenarios

MARKUP = "<img><b>&amp;" + "W" * 30


def it_follows_a_pair_that_parts_and_syncs(pair, page):
    page.shows("in sync: 1")
    pair.beta.run("drbdadm", "disconnect", "r0")
    page.shows("The peer can't be reached")
    expect(page.value("document.title") == "alpha: not protected: 1", page.value("document.title"))
    pair.write(pair.alpha, mib=48)
    heights = "[...document.getElementById('{}').points].filter(each => each.y < 100).length"
    until(lambda: page.value(heights.format("written")), "the writes are in the graph")
    expect(page.value(heights.format("synced")) == 0, "nothing is synced yet")
    pair.beta.run("drbdadm", "connect", "r0")
    until(lambda: page.value(heights.format("synced")) > 2, "the sync is in the graph", 40)
    expect(page.value("document.querySelector('progress').value") > 0, "no bar")
    expect(re.search(r"\d+ % \d+ MiB/s \d+ \w+ left", page.text()), page.text())
    keep_image("page.png", page.picture())
    pair.beta.run("drbdsetup", "disk-options", "0", "--resync-rate=100M")
    page.shows("in sync: 1")
    page.shows("r0 peer's disk: Inconsistent -> UpToDate")


def what_needs_somebody_is_first_and_its_name_stays_text(pair, page):
    pair.alpha.run("drbdsetup", "new-resource", "z" + MARKUP)
    page.shows("needs somebody: 1")
    expect(page.value("document.querySelector('h2').textContent") == "z" + MARKUP, page.text())
    expect(page.value("document.querySelectorAll('img, b').length") == 0, "a name has become elements")
    expect(page.value("document.documentElement.scrollWidth") <= WIDTH, "it is wider than a phone")
    pair.alpha.run("drbdsetup", "down", "z" + MARKUP)
    until(lambda: page.value("document.querySelectorAll('article').length") == 1, "it is gone")


def an_engine_that_stands_still_is_named_and_a_new_one_is_found(pair, page):
    pair.alpha.run("pkill", "-STOP", "-x", "lockstep-engine")
    page.shows("Its engine does not answer.")
    pair.alpha.run("pkill", "-CONT", "-x", "lockstep-engine")
    page.shows("in sync: 1")
    pair.alpha.shell("drbdadm down r0 && drbdadm up r0")
    until(lambda: "Secondary" in (page.value("document.querySelector('article')?.innerText") or ""), "the new one")
    page.shows("in sync: 1")


def a_node_that_is_silent_is_not_called_safe(pair, page):
    page.shows("in sync: 1")
    pair.alpha.shell("kill $(cat /run/exporter)")
    page.shows("The node does not answer")
    expect("in sync: 1" not in page.text(), page.text())
    start_exporter(pair.alpha)
    page.shows("in sync: 1")
    expect("does not answer" not in page.text(), page.text())


def a_change_that_nobody_watched_is_not_given_the_time_of_the_visit(pair, page):
    page.call("Page.navigate", url="about:blank")
    pair.alpha.run("drbdadm", "primary", "r0")
    time.sleep(6)  # the pause between two visits is what is tested
    page.call("Page.navigate", url="http://127.0.0.1:9942/")
    page.shows("r0 role: Secondary -> Primary")
    expect(re.search(r"before \d\d:\d\d:\d\d r0 role: Secondary -> Primary", page.text()), page.text())


def run():
    with Cluster("page", sys.argv[1]) as cluster:
        pair = Pair(cluster)
        pair.fresh(primary=pair.alpha, disk_options="c-plan-ahead 0; c-min-rate 0; resync-rate 1200K;")
        start_exporter(pair.alpha)
        with Browser(pair.alpha, "http://127.0.0.1:9942/") as page:
            return 1 if run_scenarios([
                it_follows_a_pair_that_parts_and_syncs,
                what_needs_somebody_is_first_and_its_name_stays_text,
                an_engine_that_stands_still_is_named_and_a_new_one_is_found,
                a_node_that_is_silent_is_not_called_safe,
                a_change_that_nobody_watched_is_not_given_the_time_of_the_visit,
            ], pair, page) else 0


if __name__ == "__main__":
    main(run)
