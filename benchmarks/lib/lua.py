"""benchmarks/lua: time of warm Lua programs, in Hydrion's Lua and in lua5.1, on the same core.

Rounds are interleaved; in each round both run every program for three seconds, and the fastest run counts."""
import argparse
import os
import pathlib
import subprocess

from common import ROOT, cores, fail, median, need_tools, report, say, spread, table

HERE = pathlib.Path(__file__).parent


def hydrion_command():
    if subprocess.run([f"{ROOT}/hydrion", "build"]).returncode:
        fail("the build failed")
    home = subprocess.run([f"{ROOT}/hydrion", "java-home"], capture_output=True, text=True).stdout.strip()
    return [f"{home}/bin/java", "-XX:+UseCompactObjectHeaders", "-Xmx1g", "-cp", f"{ROOT}/target/hydrion.jar",
            str(HERE / "RunLua.java")]


def times_ms(command, core):
    out = subprocess.run([*command, str(HERE / "programs.lua")], capture_output=True, text=True,
                         preexec_fn=lambda: os.sched_setaffinity(0, {core}))
    if out.returncode:
        fail(f"{command[0]} failed:\n{out.stderr[-2000:]}")
    return {name: float(ms) for name, ms in (line.split("\t") for line in out.stdout.splitlines())}


def main():
    p = argparse.ArgumentParser(prog="benchmarks/lua", description=__doc__)
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--out", help="write the report there (default: results/lua.md)")
    a = p.parse_args()
    need_tools("lua5.1")
    commands = {"lua5.1": ["lua5.1"], "hydrion": hydrion_command()}
    core = cores()[0]
    rounds = []
    for number in range(a.rounds):
        order = list(commands) if number % 2 == 0 else list(commands)[::-1]
        rounds.append({name: times_ms(commands[name], core) for name in order})
        say(f"round {number + 1} of {a.rounds}")
    rows = []
    for program in rounds[0]["lua5.1"]:
        ratios = [r["hydrion"][program] / r["lua5.1"][program] for r in rounds]
        times = [f"{median([r[name][program] for r in rounds]):.2f}" for name in commands]
        rows.append([program, *times, spread(ratios)])
        say(" ".join(rows[-1]))
    body = "\n\n".join([
        f"Milliseconds of the fastest run, median of {a.rounds} rounds, and the ratio within a round.",
        table(["program", "lua5.1, ms", "Hydrion, ms", "ratio"], rows)])
    report("Lua programs", [], body, a.out or True)


main()
