"""benchmarks/memory: the resident memory of the whole process, from an empty server to millions of keys.

Each server runs alone and unpinned. Keys of 16 bytes with values of 64 bytes are loaded through redis-cli --pipe."""
import argparse
import time

from common import Server, commands, fail, need_tools, pipe, report, set_commands, table

PAYLOAD = 16 + 64
KEYS = [1_000_000, 5_000_000, 10_000_000, 20_000_000, 30_000_000]


def resident_mib(server, keys, settle_s):
    """Fills the server up to this many keys, and returns its resident size."""
    pipe(server, set_commands(server.call("DBSIZE"), keys))
    if server.call("DBSIZE") != keys:
        fail(f"{server.label} holds {server.call('DBSIZE')} keys, not {keys}")
    time.sleep(settle_s)
    return server.memory_mib()


def main():
    p = argparse.ArgumentParser(prog="benchmarks/memory", description=__doc__)
    p.add_argument("--keys", type=int, nargs="+", default=KEYS, help="the numbers of keys at which to measure (1 to 30 million)")
    p.add_argument("--settle", type=float, default=6, help="seconds to wait before the size is read (6)")
    p.add_argument("--out", help="write the report there (default: results/memory.md)")
    a = p.parse_args()
    need_tools("redis-cli")
    counts, sizes = [0, *sorted(a.keys)], {}
    for name, command in commands().items():
        with Server(name, command) as s:
            sizes[s] = {keys: resident_mib(s, keys, a.settle) for keys in counts}
    theirs, ours = sizes.values()
    overhead = lambda mib, keys: f"{(mib[keys] - mib[0]) * 2**20 / keys - PAYLOAD:.1f}" if keys else ""
    rows = [[f"{keys:,}", f"{theirs[keys]:,.0f}", f"{ours[keys]:,.0f}", f"{ours[keys] / theirs[keys]:.2f}",
             overhead(theirs, keys), overhead(ours, keys)] for keys in counts]
    body = "\n\n".join([
        f"The resident size (VmRSS) of the whole process, {a.settle:g} s after loading keys of 16 bytes with values of 64 bytes and no TTL."
        " Persistence is off. The overhead is what the process has grown by for each key, in bytes, beyond the key's name and value.",
        table(["keys", *(f"{s.label}: MiB" for s in sizes), "ratio", *(f"{s.label}: overhead" for s in sizes)], rows)])
    report("Memory", sizes, body, a.out or a.keys == KEYS)


main()
