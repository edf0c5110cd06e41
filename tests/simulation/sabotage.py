#!/usr/bin/env python3
"""Shows that the simulation bites: undoes one rule of the engine or the daemon at a time in a
private copy of one source file, links a simulator with it, and expects it to find a broken promise.

usage: sabotage.py BUILD_DIR [RULE...]

Prints TAP. The build directory has to hold a finished `simulate`, and the stories.
Only the one file is compiled, in
a hurry (no optimisation, no debugging); all rules are tried at once, as many as there are
processors. Each rule names the seed at which its absence shows, so that it is found at once; where
the code has moved on since, the seeds from there on are tried, and the one that shows it is said."""

import concurrent.futures
import os
import re
import shlex
import shutil
import subprocess
import sys

SEEDS = 1500
RUN_LIMIT_S = 240

# (rule, file, seed, where it shows, what is there, what is put in its place): the old text must be
# there exactly once, with any line breaks. "Where it shows": the histories that are long on what the rule is for;
# or, without a seed, a program of stories.
RULES = [
    ("the activity log is on disk before the data is written",
     "kernel/replica/core/application/write_admission.cpp", 35, ["--wide"],
     "        target.waiting_log.push_back(write);\n        target.disk->pump_log();\n",
     "        target.disk->pump_log();\n        go(write);\n"),
    ("a bit is set before a write is acknowledged that the peer lacks",
     "kernel/replica/core/peer/sent_writes.cpp", 4, [],
     "    write.disk_was_lost = !target.has_disk();\n"
     "    if (target.disk != nullptr && target.state.disk > disk::failed) {\n",
     "    if (false) {\n"),
    ("the disk is flushed before an epoch is acknowledged",
     "kernel/replica/core/peer/peer_epochs.cpp", 37, [],
     "if (!oldest->flushed && oldest->writes > 0 && flush()) {",
     "if (false && flush()) {"),
    ("the disk is flushed before the activity log forgets",
     "kernel/replica/core/disk/local_disk_log.cpp", 5, ["--wide", "--story", "forget"],
     "    log_phase_ = log_phase::flushing;\n",
     "    log_phase_ = log_phase::flushing;\n    if (true) {\n        log_data_flushed(0);\n"
     "        return;\n    }\n"),
    ("the bitmap is stored before the activity log forgets",
     "kernel/replica/core/disk/local_disk_log.cpp", 4, ["--wide", "--story", "alone"],
     "if (page >= bits.pages() || bits.page_stored(page)) {",
     "if (true) {"),
    ("the disk is flushed before cleared bits are stored",
     "kernel/replica/core/disk/local_disk.cpp", 2584, ["--story", "resync", "--swarm"],
     "if (bits.page_cleared_at(each) > flushed_clears_) {",
     "if (each == bitmap::none) {"),
    ("the bitmap is stored before the metadata stops saying Primary",
     "kernel/replica/core/disk/local_disk.cpp", 73, ["--wide", "--story", "demote"],
     "    if (!log_ends || bits.dirty_pages() + bits.writing_pages() == 0) {",
     "    if (log_ends || !log_ends) {"),
    ("a superblock says what was so when the flush before it began",
     "kernel/replica/core/disk/local_disk.cpp", 4, ["--story", "demote"],
     "    if (!owner_.options.md_flushes) {\n        superblock_flushed(0);",
     "    if (true) {\n        superblock_flushed(0);"),
    ("overlapping writes are done one after the other",
     "kernel/replica/core/application/write_admission.cpp", 1, [],
     "    if (!target.waiting_overlap.empty() || must_wait(target, write)) {",
     "    if (false) {"),
    ("of two Primaries the one that does not decide waits for the answer to its own write",
     "kernel/replica/core/peer/write_conflicts.cpp", 908, [],
     "        return turn::later; // until the peer has said what becomes of ours\n",
     "        return turn::now;\n"),
    ("what was frozen is marked before a peer that restarted becomes a sync target",
     "kernel/replica/pair/handshake_decide.cpp", 3660, [],
     "    if (next == connection::wf_bitmap_s &&\n"
     "        state::restarted_while_frozen(target.whole_state(), view)) {\n", "    if (false) {\n"),
    ("a peer whose engine was restarted is known, whatever its disk",
     "kernel/replica/pair/handshake_decide.cpp", None, "simulation_leaning_primary",
     "return notes(target).incarnation != 0 &&", "return false &&"),
    ("a generation is stored after the writes of the peer that it stands for",
     "kernel/replica/core/disk/local_disk.cpp", 1374, ["--story", "detach"],
     "peer_waits_ > 0 || storing", "storing"),
    ("a polite detach waits for the peer's disk",
     "kernel/replica/pair/disk_rules.cpp", None, "simulation_received_writes",
     "!counted || !peer_of(all).link.up || !sends_data(at_peer(target).state)", "true"),
    ("who connects with one good disk asks whether the other one counts",
     "kernel/state/sanitize.cpp", 326, ["--cluster"],
     "        return is_missing && before.peer_disk > disk::outdated;\n", "        return false;\n"),
    ("a disk is not current by the connection of a Primary that may refuse it",
     "kernel/replica/pair/handshake_decide.cpp", 2926, ["--cluster"],
     "notes(target).primary_may_refuse |= state::frozen_primary_connects(", "static_cast<void>("),
    ("an answer follows a version that was committed after the question",
     "daemon/arbiter/pair_arbiter.cpp", 28, ["--cluster"],
     "    if (!excluded || !questions_.is_peer_settled_by(record)) {\n", "    if (false) {\n"),
    ("a flush waits until the peer can hear that our disk has failed",
     "kernel/replica/pair/write_rules.cpp", 840002265, [],
     "if (target.failing_handler || notes(", "if (notes("),
    ("a node that has stayed since the two were in sync is not overwritten by one that crashed",
     "kernel/replica/pair/continuity.cpp", 8000000184, ["--cluster"],
     "in_sync ? peer_of(all_).net.protocol == options::protocol::c", "in_sync ? false"),
    ("who gave the connection up by himself is connected again",
     "daemon/arbiter/peer_link.cpp", 8000007998, ["--cluster"],
     "        keep_dropped(true);\n        not_connected();\n", "        not_connected();\n"),
    ("a survivor is promoted while the others stay away",
     "daemon/arbiter/pair_promotion.cpp", 3, ["--cluster"],
     "    if (alone ? drop_link() :", "    if (alone ? true :"),
    ("a sync may overtake the answer to the question for it",
     "kernel/replica/pair/resync_control.cpp", 8000012129, ["--commands"],
     "pair_of(all_).commands.asks_for_sync(target.own)", "false"),
    ("a Primary completes reads only with a lease",
     "kernel/replica/pair/leased_reads.cpp", 32, ["--story", "takeover"],
     "    if (peer_.lease.is_held() || !is_needed()) {\n", "    if (true) {\n"),
    ("a read lease runs from the question, not from its answer",
     "kernel/replica/core/peer/read_lease.cpp", 77, ["--story", "takeover"],
     "    until_ = asked_.sent + usable_;\n",
     "    until_ = context_.world.lease_time() + usable_;\n"),
    ("who is promoted without the peer waits until the peer's read lease has ended",
     "kernel/replica/pair/promotion.cpp", 267, ["--story", "takeover"],
     "        if (left == 0 || !is_granted()) {\n", "        if (true) {\n"),
    ("the last writes of a lost Primary are marked for all survivors",
     "kernel/replica/mesh/common/transitions.cpp", 18, ["--mesh"],
     "self.open_writes.give_up(device);", ""),
    ("a Secondary marks what a third node has not got",
     "kernel/replica/mesh/common/open_writes.cpp", 9, ["--mesh"],
     "(ack.nodes & bit_of(*each)) != 0", "true"),
    ("a new Primary makes two generations",
     "kernel/replica/mesh/native/leader.cpp", None, "simulation_mesh_quorum",
     "struct voter {", "#define generations_of_new_leader 1U\nstruct voter {"),
    ("a new generation follows when a member is lost",
     "kernel/replica/mesh/native/leader.cpp", 31, ["--mesh"],
     "(present.recipients & ~next.recipients) != 0", "false"),
    ("a write waits until the replica set is stored",
     "kernel/replica/mesh/common/write_stream.cpp", 13, ["--mesh"],
     " || now == service::waits", ""),
    ("a target marks for all nodes what it is about to change",
     "kernel/replica/mesh/common/resync_steps.cpp", 8, ["--mesh"],
     "source.own.disk->share_marks(source.peer.id);", ""),
    ("a disk that is written to stores no position",
     "kernel/replica/mesh/common/records.cpp", 2, ["--mesh"],
     "is_in_motion ? position_while_written(device) : own.position", "own.position"),
    ("a disk that hears of a later generation is Outdated",
     "kernel/replica/mesh/native/disk_state.cpp", 4, ["--mesh"],
     "is_behind |= found == kinship::newer;", ""),
    ("a block of a resync does not overwrite a later write of a third node",
     "kernel/replica/mesh/native/follower.cpp", 919, ["--mesh"],
     "each->failed |= ", "each->failed |= false && "),
    ("a report says nothing that is not stored",
     "kernel/replica/mesh/common/transitions.cpp", 44, ["--mesh"],
     "device.disk->superblock_dirty()", "false"),
    ("a source waits for the PEER_ACK of what its target may have missed",
     "kernel/replica/mesh/native/follower.cpp", None, "simulation_mesh_resync",
     "node_of(device).open_writes.doubt_recipients(device);", ""),
    ("an old report does not vouch for a disk that has left as Outdated",
     "kernel/replica/mesh/native/disk_state.cpp", None, "simulation_mesh_quorum",
     "state_of(each).trust == report_trust::full", "true"),
    ("a write waits until a lost peer is fenced",
     "kernel/replica/mesh/common/service.cpp", None, "simulation_mesh_fencing",
     "!node_of(device).fencing.holds_up(device)", "true"),
    ("a resized Primary waits until its peers are Outdated",
     "kernel/replica/mesh/common/service.cpp", None, "simulation_mesh_resize",
     "led.outdating == 0", "true"),
    ("no generation is made before the handler has answered",
     "kernel/replica/mesh/native/leader.cpp", None, "simulation_mesh_fencing",
     "may_make_generation(device))", "true)"),
    ("an answer of the handler is for one connection",
     "kernel/replica/mesh/common/fencing.cpp", None, "simulation_mesh_fencing",
     "remote.link.serial == link", "true"),
    ("who has left is fenced when another node is lost",
     "kernel/replica/mesh/common/fencing.cpp", None, "simulation_mesh_fencing",
     "(led.spared & bit_of(*each)) != 0", "false"),
    ("a distant disk falls behind when it loses its Primary",
     "kernel/replica/mesh/native/protocol.cpp", None, "simulation_mesh_protocols",
     "note_stream_broken(resource_);", ""),
    ("a distant disk stores that it trails",
     "kernel/replica/mesh/common/records.cpp", None, "simulation_mesh_protocols",
     "is_asynchronous(device) || state::is_trailing(", "state::is_trailing("),
    ("a Primary does not go on from a disk that has trailed",
     "kernel/replica/mesh/native/leader.cpp", None, "simulation_mesh_protocols",
     "? !state::is_trailing(reported.position)", "? true"),
    ("a Primary with a disk reads from no distant node",
     "kernel/replica/mesh/common/write_stream.cpp", None, "simulation_mesh_protocols",
     "is_waited_for(*each) && each->serves_reads", "each->serves_reads"),
    ("discard-zero-changes discards no changes",
     "kernel/replica/mesh/common/split_brain.cpp", None, "simulation_mesh_split_brain",
     "peer_device.bits().weight() != 0 ? 1 : 0", "0"),
    ("a disk that was restored from a copy gets everything",
     "kernel/replica/mesh/native/resyncs.cpp", None, "simulation_mesh_resync",
     "if (needs_full_sync(own, *device.owner->node_id, received)) {", "if (is_blank(own.lineage)) {"),
    ("survivors in a mixed mesh are made equal from the one that is ahead",
     "kernel/replica/mesh/drbd9/secondary.cpp", None, "simulation_mesh_mixed",
     "known.dagtag->position < own->position", "known.dagtag->position > own->position"),
    ("who is apart from the Primary is Outdated by a COMMIT",
     "kernel/replica/mesh/drbd9/transactions.cpp", None, "simulation_mesh_mixed",
     "outdate_if_apart(all, last);", ""),
    ("a bitmap serves only a disk that has had its base",
     "kernel/replica/mesh/drbd9/resyncs.cpp", None, "simulation_mesh_mixed",
     "!bitmaps_suffice(there, said)", "false"),
    ("a disk that is equal to a third is not synced twice",
     "kernel/replica/mesh/drbd9/comparison.cpp", None, "simulation_mesh_mixed",
     " || is_even_by_third(there)", ""),
    ("marks within one generation lead to a resync",
     "kernel/replica/mesh/drbd9/comparison.cpp", 1, ["--mesh", "--mixed"],
     "(!have_marks || are_even)", "true"),
    ("a Primary of a mixed mesh makes a generation when it loses a disk",
     "kernel/replica/mesh/drbd9/primary.cpp", 10, ["--mesh", "--mixed"],
     "set.owe_generations(1);", "set.owe_generations(0);"),
    ("writes during WFBitMapS are told to the target",
     "kernel/replica/mesh/drbd9/protocol.cpp", 1903, ["--mesh", "--mixed"],
     "if (peer_volumes[peer_device].run) {", "if (false) {"),
    ("a Secondary keeps its marks for a node that has missed a write",
     "kernel/replica/mesh/drbd9/protocol.cpp", 2, ["--mesh", "--mixed"],
     "std::exchange(peer_volumes[peer_device].is_even, false)", "false"),
    ("a write that was refused stays marked",
     "kernel/replica/mesh/write_rules.cpp", None, "simulation_mesh_stream",
     "protocol_of(peer_device).peer_missed_write(peer_device);", ""),
    ("two Secondaries connect only if the Primary has both",
     "kernel/replica/mesh/drbd9/meeting.cpp", None, "simulation_mesh_mixed",
     "|| lacks_primary ", ""),
    ("a disk that has crashed yields to one that has not",
     "kernel/replica/mesh/drbd9/comparison.cpp", None, "simulation_mesh_mixed",
     "return !has_stayed;", "return has_stayed;"),
    ("a flush without a disk waits for the generation of an in-kernel peer",
     "kernel/replica/pair/generation_probe.cpp", None, "simulation_generation_probe",
     "return is_due_ || unanswered_ > 0;", "return false;"),
    ("a flush after a resync waits until an in-kernel source has stored its end",
     "kernel/replica/pair/generation_probe.cpp", None, "simulation_generation_probe",
     "follows_resync_ = true;", ""),
    ("a disk that is resized below a Primary equals no other",
     "kernel/replica/mesh/native/resize.cpp", None, "simulation_mesh_resize",
     "led.set.advance(1);", ""),
    ("a resize ends when all disks have the size",
     "kernel/replica/mesh/native/resize.cpp", None, "simulation_mesh_resize",
     "has_disk(received) && received.size_sectors != wanted_;", "false;"),
    ("beside DRBD 9 a demotion waits for unfence-peer",
     "kernel/replica/mesh/drbd9/protocol.cpp", None, "simulation_mesh_fencing",
     "node_of(resource_).fencing.is_unfencing()", "false"),
    ("a distant disk that is lost takes back what it had not stored",
     "kernel/replica/mesh/common/transitions.cpp", None, "simulation_mesh_protocols",
     "take_back_records(device);", ""),
    ("a disk that is gone does not promise to be Outdated",
     "kernel/replica/mesh/drbd9/links.cpp", None, "simulation_mesh_quorum",
     "if (is_relied_on &&", "if (false &&"),
    ("a demotion waits for the new size of the Primary's disk",
     "kernel/replica/mesh/native/protocol.cpp", None, "simulation_mesh_resize",
     "each.resizing &&", "false &&"),
    ("mesh features: the disk of a Primary marks its open writes when it leaves",
     "kernel/replica/mesh/common/transitions.cpp", None, "simulation_mesh_pass_on",
     "device.disk->mark_for_all(write.sector, write.sectors());", ""),
    ("mesh features: a new engine knows the generation that only its peers had stored",
     "kernel/replica/mesh/native/leader.cpp", None, "simulation_mesh_restart",
     "own.lineage = state::continued(own.lineage, last_generation);", ""),
    ("mesh features: a new engine waits for its peers before it loses quorum",
     "kernel/replica/mesh/common/engine_restart.cpp", None, "simulation_mesh_restart",
     "return awaited != 0;", "return false;"),
    ("mesh features: a disk that failed a request is equal to no other",
     "kernel/replica/mesh/common/pass_on.cpp", 1, ["--mesh", "--pass-on"],
     "return first_complete_rank + (random >> 32U);", "return before;"),
    ("mesh features: pull-ahead spares a peer that the quorum needs",
     "kernel/replica/mesh/common/pull_ahead.cpp", None, "simulation_mesh_policies",
     "!is_dispensable(*each)", "false"),
    ("the vote of a lost Primary outdates no survivor",
     "kernel/replica/mesh/drbd9/transactions.cpp", None, "simulation_mesh_mixed",
     "if (own.owes_round && own.lost_primary", "if (false && own.lost_primary"),
    ("a resync fetches the blocks that differ from a third disk",
     "kernel/replica/mesh/native/resyncs.cpp", None, "simulation_mesh_resync",
     "source.own.disk->share_marks(third->peer.id);", ""),
    ("a stale disk is not attached as UpToDate",
     "kernel/replica/mesh/native/protocol.cpp", None, "simulation_mesh_resync",
     "is_stale ? std::min", "is_stale && false ? std::min"),
    ("a peer that has refused a write is behind before its STATE says so",
     "kernel/replica/pair/disk_rules.cpp", None, "simulation_io_errors",
     "notes(peer).has_refused ||", ""),
    ("a write has FUA if its flush may be skipped",
     "kernel/replica/core/application/write_path.cpp", 1, ["--mesh", "--commits"],
     "from.fua || from.is_commit;", "from.fua;"),
    ("a write whose flush is skipped counts as flushed",
     "kernel/replica/mesh/common/write_stream.cpp", None, "simulation_commit",
     "request.is_write() && !request.fua ? 1", "request.is_write() ? 1"),
    ("an extent is evicted without a flush only if an earlier one has covered it",
     "kernel/replica/core/disk/activity_log.cpp", 5, ["--wide", "--story", "forget"],
     "needs_flush |= slots_[at].idle_since > flushed_mark_;", ""),
    ("a write that is answered as stable has FUA",
     "kernel/replica/core/peer/peer_writes.cpp", None, "simulation_waits",
     "write.is_stable && own.options.disk_flushes ?", "false ?"),
    ("write-back: a request waits for a reported write that it overlaps",
     "kernel/replica/core/application/write_back.cpp", None, "simulation_write_back",
     "return !open_.empty() && request.size != 0", "return false && request.size != 0"),
    ("write-back: a lost write makes the later requests fail",
     "kernel/replica/core/application/write_back.cpp", None, "simulation_write_back",
     "has_failed_ = true;", ""),
    ("an unchanged generation begins with an empty activity log",
     "kernel/replica/core/disk/local_disk_intent.cpp", None, "simulation_administration",
     "        log->evict_idle();\n", ""),
    ("remote log: a local write waits until the peer has logged it",
     "kernel/replica/core/application/write_path.cpp", 8100015, ["--mesh", "--wide", "--large"],
     "may_start ? target.disk->submit(out)", "true ? target.disk->submit(out)"),
    ("remote log: the peer forgets a write only when this disk is flushed",
     "kernel/replica/core/peer/remote_log.cpp", 8100018, ["--mesh", "--wide", "--large"],
     "flush_ticket_ = own.disk->request_flush();", "flush_ended();"),
]


def commands(build, target):
    listed = subprocess.run(["ninja", "-C", build, "-t", "commands", target], check=True,
                            capture_output=True, text=True)
    return [line for line in listed.stdout.splitlines() if line.strip()]


def compile_command(lines, source):
    """The words, and the text of what they compile: the source alone, or with others of its room."""
    for line in lines:
        words = shlex.split(line)
        if "-c" not in words:
            continue
        compiled = words[words.index("-c") + 1]
        if compiled.endswith(source):
            return words, f'#include "{source}"\n'
        if "/Unity/" in compiled:
            with open(compiled, encoding="utf-8") as file:
                text = file.read()
            if f'{source}"' in text:
                return words, text
    raise SystemExit(f"no command compiles {source}")


def with_output(words, source, output):
    changed = list(words)
    changed[changed.index("-o") + 1] = output
    changed[changed.index("-c") + 1] = source
    for flag, count in (("-MD", 1), ("-MT", 2), ("-MF", 2)):
        if flag in changed:
            at = changed.index(flag)
            del changed[at:at + count]
    return changed


def link_command(lines, patched, output):
    # ": && c++ ... objects -o simulate libraries && :"
    words = [word for word in shlex.split(lines[-1]) if word not in (":", "&&")]
    at = words.index("-o")
    words[at + 1] = output
    # In front of the libraries, so that their member of the same name is not taken.
    words.insert(at, patched)
    return words


def undone(root, build, rule):
    """The line of TAP, and what was found."""
    name, path, seed, where, old, new = rule
    program = f"tests/simulation/{where if seed is None else 'simulate'}"
    lines = commands(build, program)
    # Of the same name each time: ccache knows what was compiled there before.
    work = os.path.join(build, "tests/simulation/sabotage", re.sub(r"\W+", "-", name))
    os.makedirs(work, exist_ok=True)
    try:
        problem, found = try_out(root, build, lines, (path, seed, where, old, new), work)
    finally:
        shutil.rmtree(work)
    return name, problem, found


def try_out(root, build, lines, sabotage, work):
    path, seed, where, old, new = sabotage
    with open(os.path.join(root, path), encoding="utf-8") as file:
        text = file.read()
    changed, count = re.subn(r"\s+".join(map(re.escape, old.split())), lambda _: new, text)
    if count != 1:
        return f"the text to be changed is there {count} times in {path}", ""
    source = os.path.join(work, os.path.basename(path))
    with open(source, "w", encoding="utf-8") as file:
        file.write(changed)
    words, together = compile_command(lines, path)
    compiled = os.path.join(work, "patched.cpp")
    with open(compiled, "w", encoding="utf-8") as file:
        file.write(re.sub(f'"[^"]*{re.escape(path)}"', f'"{source}"', together))
    patched = os.path.join(work, "patched.o")
    program = os.path.join(work, "simulate")
    hurry = ["-Wno-error", "-O0", "-g0", "-fno-lto"]
    for words in (with_output(words, compiled, patched) + hurry,
                  link_command(lines, patched, program)):
        built = subprocess.run(words, cwd=build, capture_output=True, text=True)
        if built.returncode != 0:
            return f"does not build: {built.stderr[-2000:]}", ""
    arguments = [] if seed is None else ["--seed", str(seed), "--count", str(SEEDS), *where]
    try:
        run = subprocess.run([program, *arguments], capture_output=True, text=True, errors="replace",
                             timeout=RUN_LIMIT_S)
    except subprocess.TimeoutExpired:
        return f"the simulation found nothing within {RUN_LIMIT_S} s", ""
    if run.returncode == 0:
        return "the simulation found nothing: " + run.stdout.strip().replace("\n", " "), ""
    found = [line for line in run.stdout.splitlines() if line.startswith("# seed")]
    return "", found[0] if found else f"# ended with {run.returncode}"


def main():
    build = os.path.abspath(sys.argv[1])
    wanted = sys.argv[2:]
    root = os.path.abspath(os.path.join(os.path.dirname(__file__), *[os.pardir] * 2))
    rules = [rule for rule in RULES if not wanted or any(part in rule[0] for part in wanted)]
    print(f"1..{len(rules)}", flush=True)
    failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count()) as pool:
        tried = pool.map(lambda rule: undone(root, build, rule), rules)
        for number, (name, problem, found) in enumerate(tried, 1):
            failed += bool(problem)
            print(f"{'not ok' if problem else 'ok'} {number} - undone, it is found out: {name}")
            print("  " + (f"# {problem}" if problem else found), flush=True)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
