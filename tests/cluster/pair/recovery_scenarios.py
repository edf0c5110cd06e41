"""The engine of a Primary is killed or replaced under a mounted file system: a pause, and no error. On loop
devices; tests/machine/ublk_scenarios.py has the same on ublk.

    recovery_scenarios.py STAGE [PART-OF-A-NAME]     prints TAP; $LOCKSTEP_KILLS: how many, if not 10
"""

import os
import random
import re
import subprocess
import time

from harness.checks import ended, expect, until
from harness.pair import Pair, run_pair
from harness.runner import main
from harness.tap import skip
from harness.verified_load import KILL_ENGINE, VerifiedLoad, kernel_resends

IN_A_ROW = 10  # as many as a keeper replaces
LOG = "/run/engine.log"
ENGINE = "/var/tmp/installed/lockstep-engine"
FENCED = {"disk_options": "fencing resource-and-stonith;",
          "handlers": 'fence-peer "touch /run/asked; until [ -e /run/answer ]; do sleep 0.05; done; exit 7";'}


def recovering(pair: Pair, disk_options: str = "", **options: str) -> None:
    """Alpha is Primary, by an engine whose program can be replaced."""
    pair.fresh(disk_options=f"c-min-rate 0; {disk_options}", **options)
    pair.beta.run("drbdadm", "down", "r0")
    pair.alpha.shell(f"drbdadm down r0 && rm -f {LOG} /run/asked /run/answer && "
                     f"install -D /usr/lib/lockstep/lockstep-engine {ENGINE} && LOCKSTEP_ENGINE={ENGINE} "
                     f"LOCKSTEP_ENGINE_OPTIONS='--log={LOG}' drbdadm up r0")
    pair.beta.run("drbdadm", "up", "r0")
    pair.in_sync()
    pair.alpha.run("drbdadm", "primary", "r0")


def kill(pair: Pair) -> None:
    pair.alpha.shell(KILL_ENGINE)
    until(lambda: pair.alpha.state()[1].startswith("Primary"), "the next engine answers")


def kills_at_random_instants_are_pauses(pair: Pair) -> None:
    """Also during the resync after the one before, and before the next engine is ready."""
    seed = int(os.environ.get("LOCKSTEP_SEED") or random.randrange(1 << 32))
    print(f"# instants by seed {seed}", flush=True)
    dice = random.Random(seed)
    for _ in range(0, int(os.environ.get("LOCKSTEP_KILLS", IN_A_ROW)), IN_A_ROW):
        recovering(pair)
        with VerifiedLoad(pair.alpha.shell, loops=8) as load:
            for _ in range(IN_A_ROW // 2):
                time.sleep(dice.uniform(0, 0.3))
                pair.alpha.shell(f"{KILL_ENGINE}sleep {dice.expovariate(20):.3f}{KILL_ENGINE}")
                load.goes_on()
        pair.all_equal()


def frozen_writes_stay_frozen_and_a_peer_that_is_there_is_not_fenced(pair: Pair) -> None:
    alpha = pair.alpha
    recovering(pair, **FENCED)
    with VerifiedLoad(alpha.shell) as load:
        kill(pair)
        pair.in_sync()
        load.goes_on()
        alpha.run("test", "!", "-e", "/run/asked")
        pair.beta.run("drbdadm", "--", "--force", "disconnect", "r0")
        until(lambda: alpha.try_run("rm", "/run/asked").returncode == 0, "the handler is asked")
        kill(pair)
        until(lambda: alpha.try_run("rm", "/run/asked").returncode == 0, "it is asked again")
        frozen = alpha.try_run("drbdsetup", "status", "--statistics", "r0")
        alpha.run("touch", "/run/answer")
        ended(frozen, 0, "suspended:fencing", "written:0")
        load.goes_on()
        pair.beta.run("drbdadm", "connect", "r0")
    pair.all_equal()


def a_new_program_takes_over_with_all_options_and_events_tell_of_no_end(pair: Pair) -> None:
    alpha = pair.alpha
    recovering(pair, net='cram-hmac-alg sha1; shared-secret "a b";')
    alpha.run("drbdsetup", "disk-options", "0", "--c-max-rate=77M")
    before = alpha.run("drbdsetup", "show", "r0")
    with subprocess.Popen(alpha.command("drbdsetup", "events2", "r0"), stdout=subprocess.PIPE, text=True) as events:
        try:
            next(line for line in events.stdout if line == "exists -\n")
            with VerifiedLoad(alpha.shell) as load:
                alpha.run("install", "/usr/lib/lockstep/lockstep-engine", ENGINE)
                for _ in range(IN_A_ROW + 1):  # these are no deaths
                    alpha.run("drbdsetup", "restart-engine", "r0")
                load.goes_on()
            pair.all_equal()
        finally:
            alpha.run("pkill", "-x", "drbdsetup")
        told = events.stdout.read()
    expect("replication:SyncSource" in told and not re.search("destroy|resource name:r0 role:Sec", told), told)
    program = alpha.shell("readlink /proc/$(pgrep -nx lockstep-engine)/exe").strip()
    expect(program == ENGINE, f"it runs {program}")
    expect(alpha.run("drbdsetup", "show", "r0") == before, "it has other options")
    alpha.run("drbdadm", "down", "r0")
    alpha.run("test", "!", "-e", "/dev/drbd0")


def the_device_goes(pair: Pair, *words: str) -> None:
    until(lambda: "cleaned up after the engine" in pair.alpha.run("cat", LOG), "the keeper cleans up")
    ended(pair.alpha.try_run("cat", LOG), 0, *words)
    pair.alpha.run("test", "!", "-e", "/dev/drbd0")
    until(lambda: pair.beta.try_run("drbdadm", "primary", "r0").returncode == 0, "the peer takes over")


def an_engine_that_dies_again_and_again_is_given_up(pair: Pair) -> None:
    recovering(pair)
    pair.alpha.run("install", "/bin/false", ENGINE)
    ended(pair.alpha.try_run("drbdsetup", "restart-engine", "r0"), 20, "no new engine has started")
    the_device_goes(pair, "10 engines in a row have not lasted 30 s")


def a_disk_that_fails_meanwhile_ends_the_wait_with_errors(pair: Pair) -> None:
    recovering(pair)
    pair.fail("read", "write")
    done = pair.alpha.try_run("bash", "-c", "{ pkill -KILL -x lockstep-engine; head -c 1; } </dev/drbd0")
    ended(done, 1, "Input/output error")
    the_device_goes(pair, "cannot take over from the previous engine")


def a_primary_without_its_disk_is_not_replaced(pair: Pair) -> None:
    recovering(pair)
    pair.alpha.run("drbdadm", "detach", "r0")
    ended(pair.alpha.try_run("drbdsetup", "restart-engine", "r0"), 10, "a local disk is not UpToDate")
    pair.write(pair.alpha)
    pair.alpha.run("pkill", "-KILL", "-x", "lockstep-engine")
    the_device_goes(pair)


def a_forced_demotion_ends_what_waits_though_the_keeper_holds_the_device(pair: Pair) -> None:
    recovering(pair)
    kill(pair)
    pair.alpha.run("drbdadm", "suspend-io", "r0")
    done = pair.alpha.try_run("bash", "-c", "head -c 1 </dev/drbd0 & "
                              "until drbdsetup status -vs r0 | grep -q 'upper-pending:[1-9]'; do sleep 0.02; done; "
                              "drbdsetup secondary --force 0 && wait $!")
    ended(done, 1, "Input/output error")


SCENARIOS = [kills_at_random_instants_are_pauses, frozen_writes_stay_frozen_and_a_peer_that_is_there_is_not_fenced,
             a_new_program_takes_over_with_all_options_and_events_tell_of_no_end,
             an_engine_that_dies_again_and_again_is_given_up, a_disk_that_fails_meanwhile_ends_the_wait_with_errors,
             a_primary_without_its_disk_is_not_replaced,
             a_forced_demotion_ends_what_waits_though_the_keeper_holds_the_device]


def scenarios() -> int:
    if not kernel_resends():
        skip("loop devices outlive their engines from Linux 6.9 on")
    return run_pair("recovery", SCENARIOS)


if __name__ == "__main__":
    main(scenarios)
