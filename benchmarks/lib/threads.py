"""benchmarks/threads: how much work further threads add.

Threads that share one server are measured beside as many threads with a server each, which share nothing.
The ratio of the two is the efficiency. There are no sockets, so no load generator takes a core away.
Each thread needs about 0.6 GiB of memory."""
import argparse
import collections
import contextlib
import fnmatch
import os
import signal
import subprocess
import tempfile

from common import ROOT, VALUE_BYTES, fail, median, rate_text, report, say, spread, table
from compare import build, export

HARNESS = "benchmarks/lib/ThreadScaling.java"

# The bounds of --check. Between distant cores, no lock reaches the efficiency, so an earlier commit is the measure there.
NEAR_NS, EFFICIENCY_MIN = 100, 0.7
# Two starts of one build differ by up to this much, so a smaller loss cannot be told from none.
THROUGHPUT_MIN = 0.85
LAUNCHES_MAX = 3

# Commands per second of one thread, of all in one server, and of all in separate ones; the core-to-core latency in nanoseconds.
Round = collections.namedtuple("Round", "one together apart latency", defaults=[None])


def step(kind, command, *last):
    """An argument of ThreadScaling.java. Only the last words of the command may contain blanks."""
    return f"{kind}=" + "\t".join([*command.split(), *last])


KEY = "k:<1000000>"
KEYS, GET, SET = "keys=1000000", step("run", f"GET {KEY}"), step("run", f"SET {KEY} {'v' * VALUE_BYTES}")
LOG = ["config=appendonly yes", "config=auto-aof-rewrite-percentage 0"]
OTHER_FEATURES = [step("setup", command) for command in [
    "WATCH other", "TS.CREATE series LABELS a b", *(f"FT.CREATE i{n} PREFIX 1 p{n}: SCHEMA t TAG" for n in range(200))]]
CASES = {
    "get": [KEYS, GET],
    "set": [SET],
    "get-and-set": [KEYS, SET, *[GET] * 9],
    "set-log": [*LOG, SET],
    "single-get": ["single", KEYS, GET],
    "single-set": ["single", SET],
    "single-set-log": ["single", *LOG, SET],
    "single-get-and-set-log": ["single", *LOG, KEYS, SET, *[GET] * 4],
    "set-replica": ["replica", SET],
    "set-log-replica": [*LOG, "replica", SET],
    **{f"set-full-{policy}": ["config=maxmemory 16mb", f"config=maxmemory-policy allkeys-{policy}", SET]
       for policy in ("lru", "adaptive")},
    "set-other-features": [*OTHER_FEATURES, SET],
    "mget-10": [KEYS, step("run", "MGET" + f" {KEY}" * 10)],
    "get-hot-key": ["keys=1000", step("run", "GET k:1")],
    "script": [step("run", "EVAL", "return redis.call('INCR', KEYS[1])", "1", KEY)],
    "hset-indexed": [step("setup", "FT.CREATE i PREFIX 1 d: SCHEMA t TAG n NUMERIC"),
                     step("run", "HSET d:<50000> t t<97> n <1000000>")],
}


@contextlib.contextmanager
def launch(java, checkout, threads, steps, a):
    """Starts the harness of a checkout. Yields a function that runs its next round; between rounds, the process is stopped if --check is given."""
    flags = ["-XX:+UseG1GC", "-XX:MaxRAMPercentage=70", f"-Xmn{8 * threads}m", "-XX:+UseCompactObjectHeaders",
             "--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow"]
    with tempfile.TemporaryDirectory(prefix="bench-threads-") as folder, tempfile.TemporaryFile("w+") as errors:
        process = subprocess.Popen([java, *flags, f"-Djava.io.tmpdir={folder}", "-cp", checkout / "target" / "hydrion.jar", checkout / HARNESS,
                                    str(threads), str(a.rounds), str(int(a.seconds * 1000)), *steps], stdout=subprocess.PIPE, stderr=errors, text=True)

        def next_round():
            process.send_signal(signal.SIGCONT)
            line = next((line for line in process.stdout if line.startswith("rates ")), None)
            if line is None:
                errors.seek(0)
                fail(errors.read()[-2000:])
            if a.check:  # this spoils only the next measurement of one thread, which the check does not use
                process.send_signal(signal.SIGSTOP)
            return Round(*map(int, line.split()[1:]))

        try:
            yield next_round
        finally:
            process.kill()
            process.wait()


def compare_rounds(java, baseline, threads, steps, a):
    """One launch of this checkout and of the baseline, whose rounds alternate. Returns the efficiencies of the rounds
    on near cores, and the throughputs in one server relative to the baseline's on distant ones."""
    near, far = [], []
    source = (baseline / HARNESS).read_text()
    has_case = all(f'"{step.partition("=")[0]}"' in source for step in steps)
    with contextlib.ExitStack() as stack:
        ours = stack.enter_context(launch(java, ROOT, threads, steps, a))
        theirs, previous = None, ours()
        for _ in range(a.rounds - 1):
            before = None
            if has_case and previous.latency >= NEAR_NS:
                theirs = theirs or stack.enter_context(launch(java, baseline, threads, steps, a))
                before = theirs()
            now = ours()
            if now.latency < NEAR_NS:
                near.append(now.together / now.apart)
            elif before:  # the cores were distant before and after the baseline's round
                far.append(now.together / before.together)
            previous = now
    return near, far


def check(java, cases, counts, a):
    baseline = export(a.check)
    build(baseline)
    rows, misses = [], []
    for case in cases:
        for threads in counts:
            near, far = [], []
            for _ in range(LAUNCHES_MAX):  # a JVM's speed differs from one start to the next; the rounds of all launches count
                for rounds, more in zip((near, far), compare_rounds(java, baseline, threads, CASES[case], a)):
                    rounds += more
                holds = median(near or [1]) >= EFFICIENCY_MIN and median(far or [1]) >= THROUGHPUT_MIN
                if holds and (near or far):
                    break
            rows.append([case, threads, *(f"{spread(rounds)}, {len(rounds)} rounds" if rounds else "not measured" for rounds in (near, far))])
            misses += [case] * (not holds)
            say(f"{case:24} {threads} threads: efficiency {rows[-1][2]}; throughput {rows[-1][3]}")
    body = (f"Below a core-to-core latency of {NEAR_NS} ns, the efficiency must reach {EFFICIENCY_MIN}. Above it, the throughput of one"
            f" server must reach {THROUGHPUT_MIN} of the commit's, if that has the case.\n\n"
            + table(["case", "threads", "efficiency on near cores", "relative throughput on distant cores"], rows))
    report(f"How throughput scales with threads, beside commit {baseline.name}", [], body, a.out)
    if misses:
        fail(f"threads scale too badly: {', '.join(misses)}")


def main():
    cores = len(os.sched_getaffinity(0))
    p = argparse.ArgumentParser(prog="benchmarks/threads", description=__doc__)
    p.add_argument("pattern", nargs="*", help=f"cases by name or pattern (all): {', '.join(CASES)}")
    p.add_argument("--threads", type=int, action="append", help="may be repeated (2, 4, 8 and so on, up to the number of cores)")
    p.add_argument("--rounds", type=int, default=9)
    p.add_argument("--seconds", type=float, default=0.3, help="length of one measurement (0.3)")
    p.add_argument("--check", metavar="COMMIT", help=f"end with 1 if an efficiency is below {EFFICIENCY_MIN} at a core-to-core latency"
                   f" below {NEAR_NS} ns, or if one server is slower than in that commit at a higher latency")
    p.add_argument("--out", help="write the report there (default: results/threads.md after a run of all cases)")
    a = p.parse_intermixed_args()
    cases = [name for name in CASES if any(fnmatch.fnmatch(name, t) for t in a.pattern or "*")]
    counts = a.threads or sorted({2 ** n for n in range(1, cores.bit_length())} | {cores})
    if not cases or min(counts) < 2:
        fail("needs at least one case and two threads; see --help")
    if subprocess.run([ROOT / "hydrion", "build"]).returncode:
        fail("the build failed")
    java = subprocess.run([ROOT / "hydrion", "java-home"], capture_output=True, text=True).stdout.strip() + "/bin/java"
    if a.check:
        return check(java, cases, counts, a)
    rows = []
    for case in cases:
        for threads in counts:
            with launch(java, ROOT, threads, CASES[case], a) as next_round:
                one, together, apart, latency = zip(*(next_round() for _ in range(a.rounds)))
            efficiency = [x / y for x, y in zip(together, apart)]
            gains = [f"{median([x / y for x, y in zip(rates, one)]):.2f}" for rates in (together, apart)]
            efficiency_text, latency_text = spread(efficiency), f"{median(latency):.0f} ns"
            rows.append([case, threads, rate_text(median(one)), *gains, efficiency_text, latency_text])
            say(f"{case:24} {threads} threads: efficiency {efficiency_text} at a core-to-core latency of {latency_text}")
    body = "\n\n".join([
        f"**Only {' and '.join(map(str, counts))} threads were measured**, on {cores} cores. Commands run from the bytes of requests to"
        f" those of replies, without sockets, in pipelines of 16, with values of {VALUE_BYTES} bytes. The efficiency is the throughput"
        f" in one server over that in separate servers: median (min–max) of {a.rounds} interleaved rounds of {a.seconds:g} s.",
        table(["case", "threads", "one thread", "speed-up in one server", "in separate servers", "efficiency", "core to core"], rows),
        "*Core to core* is the median time that a cache line took from one core to another, measured in each round.",
        "The log is written every 256 commands and synced every second. A replica receives the stream over loopback, on the same"
        " cores, and discards it. A full cache has 16 MiB. `get-and-set` has nine reads for each write. `set-other-features` runs"
        " beside a WATCH, a time series and 200 indexes, all on other keys.",
        "The `single` cases have no pipelines. Each command is a read of its own, and the reads are batched as in an event loop with 64"
        " ready clients: the log is written every 64 commands. `single-get-and-set-log` has four reads for each write."])
    report("How throughput scales with threads", [], body, a.out or not a.pattern)


if __name__ == "__main__":
    main()
