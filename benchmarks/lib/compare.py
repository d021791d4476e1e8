"""benchmarks/compare: CPU per operation of this checkout beside an earlier commit.

It builds both, and puts them under load at the same time, on one core. A ratio above 1 means that
the checkout, with its uncommitted changes, is slower. The commit's build is kept in target/compare."""
import argparse
import fnmatch
import os
import shutil
import subprocess

from cases import SUITES
from common import ROOT, fail, median, need_tools, report, say, spread, table
from duet import measure

DEFAULT_CASES = ["?et-p16", "?et-p64"]
LAUNCHES = 9


def export(commit):
    """The folder with the files of a commit, named by its hash."""
    found = subprocess.run(["git", "-C", ROOT, "rev-parse", "--quiet", "--verify", "--short=12", commit + "^{commit}"],
                           capture_output=True, text=True)
    if found.returncode != 0:
        fail(f"no commit {commit} here; a shallow clone needs: git fetch --unshallow")
    folder = ROOT / "target" / "compare" / found.stdout.strip()
    if not folder.exists():
        partial = folder.with_suffix(".partial")
        shutil.rmtree(partial, ignore_errors=True)
        partial.mkdir(parents=True)
        files = subprocess.run(["git", "-C", ROOT, "archive", folder.name], check=True, stdout=subprocess.PIPE).stdout
        subprocess.run(["tar", "-x", "-C", partial], input=files, check=True)
        partial.rename(folder)
    return folder


def build(folder):
    """Builds the server in a folder by its own launcher; returns the command that starts it."""
    if subprocess.run([folder / "hydrion", "build"]).returncode != 0:
        fail(f"cannot build {folder}")
    return [str(folder / "hydrion"), "server"]


def is_undecided(ratios, rounds, max_loss):
    """Whether a case has about as many launches above the bound as below it. One launch within half the bound is enough."""
    losses = [(median(ratios[i:i + rounds]) - 1) * 100 for i in range(0, len(ratios), rounds)]
    above = sum(loss > max_loss for loss in losses)
    return max(losses) > max_loss / 2 and abs(2 * above - len(losses)) < 2


def main():
    p = argparse.ArgumentParser(prog="benchmarks/compare", description=__doc__)
    p.add_argument("commit", help="what to compare with, such as HEAD~1")
    p.add_argument("pattern", nargs="*", help="cases of benchmarks/run --list (default: pipelined GET and SET; of another suite, all)")
    p.add_argument("--suite", choices=SUITES, default="core", help="where the cases are from (core)")
    p.add_argument("--launches", type=int, default=LAUNCHES, help="how often both servers are started anew (9)")
    p.add_argument("--rounds", type=int, default=3, help="rounds of each launch (3)")
    p.add_argument("--seconds", type=float, default=1, help="length of one measurement (1)")
    p.add_argument("--max-loss", type=float, metavar="PERCENT", help="end with 1 if a case costs more CPU by more than this")
    p.add_argument("--out", help="also write the report there")
    a = p.parse_intermixed_args()
    if min(a.launches, a.rounds, a.seconds) <= 0:
        p.error("--launches, --rounds and --seconds must be positive")
    patterns = a.pattern or (DEFAULT_CASES if a.suite == "core" else ["*"])
    if unknown := [t for t in patterns if not any(fnmatch.fnmatch(c.name, t) for c in SUITES[a.suite])]:
        fail(f"no case {', '.join(unknown)}; benchmarks/run --list --suite {a.suite} prints them")
    cases = [c for c in SUITES[a.suite] if any(fnmatch.fnmatch(c.name, t) for t in patterns)]
    need_tools("redis-benchmark", "redis-cli")
    before = export(a.commit)
    start = {"before": build(before), "now": build(ROOT)}
    ratios = {case.name: [] for case in cases}
    os.environ["HYDRION_HTTP_PORT"] = "0"  # else only the first to start would have one
    say(f"{len(cases)} cases, {a.launches} launches of A ({before.name}) and B (this checkout)")
    for launch in range(max(a.launches, LAUNCHES)):
        due = [case for case in cases
               if launch < a.launches or (a.max_loss is not None and is_undecided(ratios[case.name], a.rounds, a.max_loss))]
        if due:
            servers = measure(due, start, launch, a.rounds, a.seconds, ratios, a.suite == "tls")
    rows, losses = [], []
    for case in cases:
        loss = (median(ratios[case.name]) - 1) * 100
        rows.append([case.name, len(ratios[case.name]) // a.rounds, spread(ratios[case.name], "%.3f"), f"{loss:+.1f} %"])
        if a.max_loss is not None and loss > a.max_loss:
            losses.append(case.name)
    body = (f"Each launch of both servers has {a.rounds} rounds of {a.seconds:g} s in which both are under load."
            " The ratio is this checkout's CPU time divided by the commit's: median (min–max).\n\n"
            + table(["case", "launches", "CPU ratio", "change"], rows))
    report(f"CPU per operation beside commit {before.name}", servers, body, a.out)
    if losses:
        fail(f"more than {a.max_loss:g} % slower: {', '.join(losses)}")


if __name__ == "__main__":
    main()
