"""benchmarks/events: what the event store does, as a library in the process that measures it, and by gRPC.

Appends that are synced each, by 1 and 64 clients; appends of small events under async 10 ms; opening the
store that this leaves and reading streams of it; the way of an event to live subscribers."""
import argparse
import pathlib
import shutil
import subprocess
import tempfile

from common import ROOT, Server, fail, free_port, hydrion_command, report, say, table

# case, figure, name in the report, unit
ROWS = [
    ("synced-1", "appends-per-s", "appends, synced each, 1 client", "/s"),
    ("synced-64", "appends-per-s", "appends, synced each, 64 clients", "/s"),
    ("grpc-synced", "appends-per-s", "the same by gRPC, on a server beside the client", "/s"),
    ("async", "appends-per-s", "appends, async 10 ms", "/s"),
    ("grpc", "appends-per-s", "the same by gRPC", "/s"),
    ("open", "open-s", "opening it", "s"),
    ("open", "heap-bytes-per-event", "memory of the open store", "bytes an event"),
    ("open", "first-read-ms", "first read of a stream", "ms"),
    ("open", "read-p50-us", "reads of other streams, median", "µs"),
    ("open", "read-p99-us", "the same, p99", "µs"),
    ("open", "all-events-per-s", "reading all events", "/s"),
    ("live-1", "live-p50-us", "append to a live subscriber, median", "µs"),
    ("live-1", "live-p99-us", "the same, p99", "µs"),
    ("many", "alone-p99-us", "append by HTTP to 900 SSE subscribers, p99", "µs"),
    ("many", "beside-p99-us", "the same with 100 more that are stuck", "µs"),
    ("many", "ratio", "relative to that without them", "×"),
    ("many", "clients-mib", "memory that all these clients hold", "MiB"),
]


def measure(java, case, *args):
    """Runs a case of EventLoad; returns its figures by name."""
    out = subprocess.run([*java, *map(str, args)], capture_output=True, text=True)
    if out.returncode:
        fail(f"{case} failed:\n{out.stderr[-3000:]}")
    figures = {k: float(v) for k, v in map(str.split, out.stdout.splitlines())}
    say(f"{case}: " + ", ".join(f"{k} {v:.4g}" for k, v in figures.items()))
    return figures


def main():
    p = argparse.ArgumentParser(prog="benchmarks/events", description=__doc__)
    p.add_argument("--events", type=int, default=10_000_000, help="how many the store gets (10000000)")
    p.add_argument("--seconds", type=float, default=5, help="length of a measurement and of its warm-up; with a server twice that (5)")
    p.add_argument("--rate", type=int, default=1000, help="events per second for one live subscriber (1000)")
    p.add_argument("--many-rate", type=int, default=20, help="the same for many (20)")
    p.add_argument("--dir", help="where to put the stores (default: a temporary directory)")
    p.add_argument("--out", help="write the report there (default: results/events.md)")
    a = p.parse_args()
    if subprocess.run([f"{ROOT}/hydrion", "build"]).returncode:
        fail("the build failed")
    home = subprocess.run([f"{ROOT}/hydrion", "java-home"], capture_output=True, text=True).stdout.strip()
    folder = pathlib.Path(tempfile.mkdtemp(prefix="hydrion-events-", dir=a.dir))
    java = [f"{home}/bin/java", "-XX:+UseCompactObjectHeaders", "-Xmx2g", "-cp", f"{ROOT}/target/hydrion.jar",
            str(pathlib.Path(__file__).with_name("EventLoad.java"))]
    cases = {
        "synced-1": ("synced", "synced", 1, a.seconds),
        "synced-64": ("synced", "synced", 64, a.seconds),
        "async": ("async", "async", a.events),
        "open": ("open", "async", a.events),
        "live-1": ("live", "live", a.rate, a.seconds),
    }
    figures = {}
    try:
        for case, (name, store, *rest) in cases.items():
            figures[case] = measure(java, case, name, f"{folder}/{store}", *rest)
        for case, durability, scheme, *load in (
                ("grpc-synced", "always", "grpc", "remote-clients", 64, 2 * a.seconds),
                ("grpc", "async", "grpc", "remote", 4 * a.seconds),
                ("many", "everysec", "http", "many", a.many_rate, 2 * a.seconds)):
            http = free_port()
            served = ("--bind", "127.0.0.1", "--http-port", str(http), "--events-durability", durability)
            with Server("hydrion", hydrion_command(), args=served):
                figures[case] = measure(java, case, load[0], f"{scheme}://127.0.0.1:{http}", *load[1:])
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    figures["many"]["ratio"] = figures["many"]["beside-p99-us"] / figures["many"]["alone-p99-us"]
    rows = [[title, f"{figures[case][figure]:,.{1 if figures[case][figure] < 100 else 0}f} {unit}"]
            for case, figure, title, unit in ROWS]
    body = "\n\n".join([
        f"Events have 32 bytes of data, an id and a type. The store that is opened has {a.events:,} of them in 10,000 streams, written"
        " in turn, so that a stream's events lie all over the files; the files are in the page cache, but the index has not been read yet."
        f" With live subscribers, the store is synced every second. One subscriber gets {a.rate:,} events a second; many get"
        f" {a.many_rate} a second, of 1,000 bytes each.",
        table(["case", "figure"], rows)])
    report("Event store", [], body, a.out or True)


main()
