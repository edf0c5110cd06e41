"""drbdmon on a real terminal, by tmux: what is on the screen, and what its keys do to a pair.

    drbdmon_scenarios.py STAGE     prints TAP
"""

from harness.checks import expect
from harness.pair import run_pair
from harness.pictures import keep_text
from harness.runner import main
from harness.screen import Screen


def a_pair_is_promoted_and_loses_its_peer_on_the_screen(pair):
    pair.fresh()
    with Screen(pair.alpha, "drbdmon") as screen:
        screen.shows("alpha  in sync: 1")
        screen.shows("Secondary Connected      UpToDate/UpToDate")
        screen.press("p")
        screen.shows("drbdadm primary r0? y/n")
        screen.press("n")
        screen.press("p")
        screen.press("y")
        screen.shows("drbdadm primary r0: done")
        screen.shows("r0 role: Secondary -> Primary")
        pair.beta.run("drbdadm", "--", "--force", "disconnect", "r0")
        screen.shows("r0: connection lost")
        screen.shows("alpha  not protected: 1")
        screen.shows("The peer can't be reached")
        screen.press("j")
        screen.shows("q quit")
        keep_text("monitoring.md", "drbdmon", screen.text())
        pair.beta.run("drbdadm", "connect", "r0")
        screen.shows("alpha  in sync: 1")
        pair.alpha.run("drbdadm", "suspend-io", "r0")
        screen.shows("frozen by suspend-io")
        pair.alpha.run("drbdadm", "resume-io", "r0")
        screen.press("q")
        screen.shows("exit 0")


def who_comes_later_reads_why_the_disk_is_gone(pair):
    pair.fresh(primary=pair.alpha)
    pair.fail("read")
    pair.checksum(pair.alpha, seek=9)
    with Screen(pair.alpha, "drbdmon") as screen:
        screen.shows("local READ IO error at sector")


def without_a_terminal_it_prints_once(pair):
    pair.fresh(primary=pair.alpha)
    text = pair.alpha.run("drbdmon")
    expect(text.startswith("alpha  in sync: 1") and "Primary   Connected" in text, text)


if __name__ == "__main__":
    main(lambda: run_pair("drbdmon", [
        a_pair_is_promoted_and_loses_its_peer_on_the_screen,
        who_comes_later_reads_why_the_disk_is_gone,
        without_a_terminal_it_prints_once,
    ]))
