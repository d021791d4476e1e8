"""Measures the server's CPU time for queries on a view of hashes: a million of them, and a full cache in a container of 512 MB.

It fails if a query fails, or if a preview takes 50 ms or more.
"""
import argparse
import tempfile

import common
from container import in_container

PREVIEW_MS_MAX = 50
PREVIEWS = ["SELECT * FROM carts WHERE __key = 'cart:5'", "SELECT * FROM carts WHERE 1 = 0", "SELECT * FROM carts WHERE city = 'Rome' LIMIT 10"]
SCANS = ["SELECT city, count(*), sum(total) FROM carts GROUP BY city", "SELECT * FROM carts ORDER BY total DESC LIMIT 10"]
CITIES = ["Rome", *(f"city {n}" for n in range(199))]
WARM_UP_ROUNDS = 2


def carts(count):
    for first in range(0, count, 10_000):
        yield b"".join(common.encode("HSET", f"cart:{n}", "owner", f"customer {n}", "city", CITIES[n * 31 % len(CITIES)], "items", n % 9 + 1,
                                     "total", f"{n * 7919 % 100_000 / 100:.2f}", "changed", f"2026-01-{n % 28 + 1:02}T{n % 24:02}:{n % 60:02}:00Z")
                       for n in range(first, min(first + 10_000, count)))


def measure(server, hashes, rounds):
    """Fills the server, and returns the milliseconds of CPU that each round of each query has taken."""
    common.pipe(server, carts(hashes))
    server.call("TABLE.SQL", 0, "CREATE VIEW carts AS SELECT * FROM hashes('cart:*')")
    millis = {query: [] for query in SCANS + PREVIEWS}
    for query, taken in millis.items():
        for round_number in range(WARM_UP_ROUNDS + rounds):
            began = server.cpu_ns()
            # The comment makes each statement new to the planner's cache.
            server.call("TABLE.SQL", 0, f"{query} -- {round_number}")
            taken.append((server.cpu_ns() - began) / 1e6)
    return {query: taken[WARM_UP_ROUNDS:] for query, taken in millis.items()}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=7)
    parser.add_argument("--no-write", action="store_true", help="only print the report")
    options = parser.parse_args()
    common.need_tools("redis-cli", "unshare")
    arguments = ["--http-port", "0", "--warm-up", "no"]
    with common.Server("hydrion", common.hydrion_command(), args=arguments) as large:
        million = measure(large, 1_000_000, options.rounds)
    arguments += ["--maxmemory", "100%", "--maxmemory-policy", "allkeys-adaptive"]
    with tempfile.TemporaryDirectory() as folder, common.Server("hydrion", in_container(512, folder), args=arguments) as small:
        full = measure(small, 2_000_000, options.rounds)
        kept, peak = small.call("DBSIZE"), small.memory_mib("VmHWM")
    if kept == 2_000_000 or peak > 512:
        common.fail(f"the cache must be full and within 512 MiB, but it has {kept} keys and took {peak:.0f} MiB")
    rows = [[f"`{query}`", common.spread(million[query], "%.0f"), common.spread(full[query], "%.0f")] for query in PREVIEWS + SCANS]
    body = (f"Milliseconds of CPU in the whole server process, including planning and the JIT compiler: the median and range of {options.rounds} "
            f"rounds, after {WARM_UP_ROUNDS} to warm up. Each hash has five fields, and one in {len(CITIES)} is in Rome. The full cache has the "
            f"[sizing guide's settings](../../docs/operate/sizing.md) for 512 MB; its peak resident memory was {peak:.0f} MiB.\n\n"
            + common.table(["query", "1,000,000 hashes", f"full cache: {kept:,} hashes"], rows))
    common.report("Queries on a view of hashes", [large, small], body, not options.no_write)
    if slow := [query for query in PREVIEWS if common.median(million[query]) >= PREVIEW_MS_MAX]:
        common.fail(f"{PREVIEW_MS_MAX} ms or more: {'; '.join(slow)}")


if __name__ == "__main__":
    main()
