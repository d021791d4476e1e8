"""benchmarks/all: each feature through each interface, beside what a user would pick instead, in one table sorted by ratio.

A row is named SCENARIO/ROW; lib/scenarios.py defines them. The exit status is 1 if a row fails or the answers differ."""
import argparse
import collections
import contextlib
import fnmatch
import functools
import os
import pathlib
import re
import signal
import tempfile
import time
import traceback

from common import RESULTS, fail, median, need_tools, process_cpu_ns, report, say, table
from rig import Rig
from scenarios import SCENARIOS
from stage import Figure, Row, Stage

TURN_S = 0.04  # the slower side of a row repeats its pass for about so long
KEPT_ROUNDS = 3
QUIET, BUSY = 0.08, 0.25  # shares of the time in which the JIT compilers work
TIMES = 10
GROWTH_MAX = 1.5
HEAD = ["row", "ratio", "Hydrion", "peer", "measure", "the peer is", "first use", "at 10×", "growth", "peer's growth"]
METHOD = f"""\
A **ratio** is Hydrion's cost for one operation divided by the peer's, so less is better. A *floor* stands in for a peer that does not run
here: it is the nearest equivalent on the same data, and often does less. [`scenarios.py`](../lib/scenarios.py) has the requests and the sizes, and
[the README](../README.md#how-all-measures) the method. With `*`, the JIT compiler was still busy, so a server that has run for longer may be faster.
**First use** is the ratio of a row's first pass, with the compiler's time. **At 10×** is the ratio with ten times the data.
**Growth** is the cost for a unit of work there, divided by that at the usual size."""

Turn = collections.namedtuple("Turn", "answer wall_s cost_s compiler_s")
Result = collections.namedtuple("Result", "figure first_use is_compiling", defaults=[None, False])


@functools.cache
def compilers(pid):
    threads = []
    for thread in pathlib.Path(f"/proc/{pid}/task").glob("*"):
        with contextlib.suppress(OSError):  # the thread has ended meanwhile
            if "CompilerThre" in (thread / "comm").read_text():
                threads.append(thread / "schedstat")
    return threads


def compiler_s(pids):
    return sum(int(file.read_text().split()[0]) for pid in pids for file in compilers(pid)) / 1e9


def clocks(pids):
    time.sleep(0.001)  # the kernel adds a thread's time when the thread sleeps
    return compiler_s(pids), sum(map(process_cpu_ns, pids)) / 1e9


def turn(task, passes, measure):
    """Runs a task. The costs are those of one operation; CPU time leaves out the compilers'."""
    with task.fresh() if task.fresh else contextlib.nullcontext(task.run) as run:
        before, began_s = clocks(task.pids), time.perf_counter()
        for _ in range(passes):
            answer = run()
        wall_s = time.perf_counter() - began_s
        compiling_s, cpu_s = (now - then for now, then in zip(clocks(task.pids), before))
    operations = passes * task.operations
    if measure == "wall":
        return Turn(answer, wall_s, wall_s / operations, 0)
    return Turn(answer, wall_s, (cpu_s - compiling_s) / operations, compiling_s / operations)


def check(row, turns):
    ours, theirs = row.ours.read(turns[0].answer), row.theirs.read(turns[1].answer)
    wrong = [pair for pair in zip(ours, theirs) if pair[0] != pair[1]]
    if not ours or len(ours) != len(theirs) or len(wrong) > row.tolerance * len(ours):
        one, other = wrong[0] if wrong else (ours, theirs)
        raise RuntimeError(f"{len(wrong)} of {len(ours)} answers differ, such as {str(one)[:300]} and the peer's {str(other)[:300]}")


class Runner:
    """The rounds of one row. Both sides always do the same passes, so their data stay the same."""

    def __init__(self, row, is_usual):
        self.row, self.is_usual, self.passes, self.rounds = row, is_usual, 1, []

    def _is_identical(self):
        return self.last[0].answer == self.last[1].answer

    def run_round(self):
        row = self.row
        order = -1 if len(self.rounds) % 2 else 1
        self.last = [turn(task, self.passes, row.measure) for task in (row.ours, row.theirs)[::order]][::order]
        # Parsing is slow. Once is enough to tell that identical answers are not identical errors.
        if not self.rounds and (self.is_usual or not self._is_identical()):
            check(row, self.last)
        self.rounds.append([each._replace(answer=None) for each in self.last])
        if not (row.ours.fresh or row.theirs.fresh):
            self.passes = max(1, round(self.passes * TURN_S / max(each.wall_s for each in self.last)))

    def result(self, is_compiling):
        row, (first, *later) = self.row, self.rounds
        if later and self.is_usual and not self._is_identical():
            check(row, self.last)
        ours, theirs = (median(each.cost_s for each in side) for side in zip(*later[-KEPT_ROUNDS:] or [first]))
        figure = Figure(row.name, ours, theirs, row.theirs.label, row.measure, row.is_linear)
        return Result(figure, (first[0].cost_s + first[0].compiler_s) / first[1].cost_s, is_compiling) if later else Result(figure)


@contextlib.contextmanager
def noting(failures, name):
    try:
        yield
    except Exception:  # the other rows go on
        failures.append(name)
        say(f"{name} FAILED: {traceback.format_exc(-2)}")


def measure(scenario, rows, seconds, is_usual, failures):
    """Runs the rows in turns, until the compilers are quiet or the time is up. Returns the results by name."""
    runners = {f"{scenario}/{row.name}": Runner(row, is_usual) for row in rows}
    pids = {pid for row in rows for pid in row.ours.pids}
    marks = [(time.monotonic(), compiler_s(pids))]
    while True:
        for name in [name for name in runners if name not in failures]:
            with noting(failures, name):
                runners[name].run_round()
        marks.append((time.monotonic(), compiler_s(pids)))
        (then_s, compiled_then_s), (now_s, compiled_s) = marks[-KEPT_ROUNDS - 1:][0], marks[-1]
        share, later_rounds = (compiled_s - compiled_then_s) / (now_s - then_s), len(marks) - 2
        is_late = now_s - marks[0][0] >= seconds * len(rows) and (later_rounds or not (is_usual and seconds))
        if is_late or later_rounds >= KEPT_ROUNDS and share < QUIET:
            break
    results = {}
    for name in [name for name in runners if name not in failures]:
        with noting(failures, name):
            results[name] = runners[name].result(share > BUSY)
    return results, f"{later_rounds} rounds, compilers {share:.0%}"


def play(scenario, rig, is_usual, a, failures):
    """One scenario, at its usual size or ten times that. The second finds the code warm, and so needs less time."""
    size = max(1, round((scenario.size or 1) * a.scale)) * (1 if is_usual else TIMES)
    seconds = a.seconds * (scenario.patience if is_usual else min(scenario.patience, 0.25))
    began_s, results = time.monotonic(), {}
    with noting(failures, scenario.name), Stage(rig, size, a.seed) as stage:
        rows = [row for row in scenario.rows(stage) if any(fnmatch.fnmatch(f"{scenario.name}/{row.name}", p) for p in a.pattern)]
        ready_s = time.monotonic()
        results, note = measure(scenario.name, [row for row in rows if isinstance(row, Row)], seconds, is_usual, failures)
        results |= {f"{scenario.name}/{row.name}": Result(row) for row in rows if isinstance(row, Figure)}
        say(f"{scenario.name}, size {size:,}: {ready_s - began_s:.1f} s to prepare, {time.monotonic() - ready_s:.1f} s for {note}")
    return results


def amount(value, measure):
    units = ((2**20, "MiB"), (2**10, "KiB")) if measure == "memory" else ((1, "s"), (1e-3, "ms"), (1e-6, "µs"), (1e-9, "ns"))
    size, unit = next((each for each in units if value >= each[0]), units[-1])
    return f"{value / size:.{2 if value < 10 * size else 1 if value < 100 * size else 0}f} {unit}"


def cells(name, usual, large):
    one = usual.figure
    line = [name, f"{one.ours / one.theirs:.2f}{' *' * usual.is_compiling}", amount(one.ours, one.measure), amount(one.theirs, one.measure),
            one.measure, one.peer, f"{usual.first_use:.1f}" if usual.first_use else ""]
    if not large:
        return line + [""] * 3
    ten, work = large.figure, TIMES if one.is_linear else 1
    return line + [f"{ten.ours / ten.theirs:.2f}", f"{ten.ours / one.ours / work:.2f}", f"{ten.theirs / one.theirs / work:.2f}"]


def earlier_lines(path):
    found = re.findall(r"^\| (\S+/.*) \|$", path.read_text().partition("## All rows")[2], re.M) if path.exists() else []
    return [[cell.strip() for cell in line.split("|")] for line in found]


def body(lines):
    lines = sorted(lines, key=lambda line: -float(line[1].rstrip(" *")))
    growing = sorted(([line[0], *line[-2:]] for line in lines if line[-2] and float(line[-2]) > GROWTH_MAX), key=lambda line: -float(line[1]))
    return "\n\n".join([METHOD, f"## What grows faster than the work\nThe rows with a growth above {GROWTH_MAX}. That run is short, so repeat"
                        " a row before you rely on it. Where the peer's is alike, the data have probably outgrown a cache of the processor.", table([HEAD[0], *HEAD[-2:]], growing),
                        "## All rows\n" + table(HEAD, lines)])


def main():
    p = argparse.ArgumentParser(prog="benchmarks/all", description=__doc__)
    p.add_argument("pattern", nargs="*", help="scenarios or rows, such as json or 'strings/get*'; they are only printed (default: all)")
    p.add_argument("--merge", action="store_true", help="put the selected rows into the report, and keep its others")
    p.add_argument("--seconds", type=float, default=1, help="how long a row may take to warm up, on average (1)")
    p.add_argument("--scale", type=float, default=1, help="a factor for the usual sizes (1)")
    p.add_argument("--usual", action="store_true", help="leave out the run with ten times the size")
    p.add_argument("--seed", type=int, default=1, help="of the inputs (1)")
    p.add_argument("--out", type=pathlib.Path, help="write the report there (default: results/all.md)")
    p.add_argument("--list", action="store_true", help="print the scenarios")
    a = p.parse_intermixed_args()
    if a.list:
        return say(table(["scenario", "size", "what it has"], [[s.name, f"{s.size:,}" if s.size else "", s.rows.__doc__] for s in SCENARIOS]))
    path = a.out or RESULTS / "all.md"
    is_written = a.out or a.merge or not a.pattern
    a.pattern = [each if "/" in each else each + "/*" for each in a.pattern or ["*"]]
    selects = lambda pattern, scenario: fnmatch.fnmatch(scenario.name, pattern.split("/")[0])
    if unknown := [each for each in a.pattern if not any(selects(each, s) for s in SCENARIOS)]:
        fail(f"no scenario for {', '.join(unknown)}; --list prints them")
    scenarios = [s for s in SCENARIOS if any(selects(each, s) for each in a.pattern)]
    need_tools(*dict.fromkeys(tool for s in scenarios for tool in s.tools))
    # With a fixed set of compiler threads, none takes its time with it when it ends.
    os.environ["HYDRION_JAVA_OPTS"] = os.environ.get("HYDRION_JAVA_OPTS", "") + " -XX:-UseDynamicNumberOfCompilerThreads"
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    lines, failures = {line[0]: line for line in earlier_lines(path)} if a.merge else {}, []
    with tempfile.TemporaryDirectory(prefix="bench-all-") as folder, Rig(folder) as rig, contextlib.suppress(KeyboardInterrupt):
        failures.append("the run was interrupted")  # the rows so far are still reported
        for s in scenarios:
            usual = play(s, rig, True, a, failures)
            large = play(s, rig, False, a, failures) if s.size and usual and not a.usual else {}
            for name, result in usual.items():
                lines[name] = cells(name, result, large.get(name))
                say("  " + " | ".join(lines[name]))
        del failures[0]
    if not lines:
        fail("no row was measured")
    note = "\n\nRows that the command above did not select are from earlier runs." * a.merge
    report("Everything, beside its peer", rig.versions, body(lines.values()) + note, is_written and path)
    if failures:
        fail(f"failed: {', '.join(failures)}")


main()
