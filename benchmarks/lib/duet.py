"""Measures the CPU per operation of two builds of Hydrion while both are under load on the same core.

This is duet benchmarking: when a shared host changes its speed, both builds see the same change. Only the ratio
means something, since each build also disturbs the other's caches. Loaded in turns, two builds within 5 % of each
other varied by 30 % between rounds, so a nightly check of many cases would nearly always fail by chance."""
import collections
import contextlib
import os
import time

from common import Load, Server, alternate, cores, say, spread

WARM_MAX_S = 10
WARM_BURST_S = 0.5
IDLE_POLL_S = 0.03
IDLE_POLLS_MAX = 200

Burst = collections.namedtuple("Burst", "load_s compiler_s")


def run_round(servers, case, ops, core):
    """Sends `ops` operations to each server at once. Returns the µs of CPU per operation by server name, and the
    operations per second of the slower server."""
    if case.each:
        for server in servers:
            case.each(server, ops)
    before_ns = {server: server.cpu_ns() for server in servers}
    began = time.monotonic()
    loads = [Load(server, case.args, ops, case.keys, case.pipeline, case.clients, core=core) for server in servers]
    for load in loads:
        load.finish()
    rate = ops / (time.monotonic() - began)
    return {server.name: (server.cpu_ns() - before_ns[server]) / ops / 1000 for server in servers}, rate


def compiler_seconds(servers):
    """The CPU time that the JIT compilers of the servers have used so far."""
    total_ns = 0
    for server in servers:
        for thread in server.threads():
            with contextlib.suppress(OSError):  # the thread has ended meanwhile
                if "CompilerThre" in (thread / "comm").read_text():
                    total_ns += int((thread / "schedstat").read_text().split()[0])
    return total_ns / 1e9


def await_compilers(servers):
    """Waits until the JIT compilers are idle; returns the CPU time that they have used so far."""
    used_s = compiler_seconds(servers)
    for _ in range(IDLE_POLLS_MAX):
        time.sleep(IDLE_POLL_S)
        before_s, used_s = used_s, compiler_seconds(servers)
        if used_s - before_s < IDLE_POLL_S / 10:
            break
    return used_s


def warm(servers, case, core):
    """Runs the case until the compilers take next to none of the time; returns the operations per second."""
    ops, bursts = case.operations(1), []  # some commands take 100,000 times as long as others
    used_s = await_compilers(servers)
    while sum(burst.load_s for burst in bursts) < WARM_MAX_S and not is_warm(bursts):
        _, rate = run_round(servers, case, ops, core)
        before_s, used_s = used_s, await_compilers(servers)
        bursts.append(Burst(ops / rate, used_s - before_s))
        ops = case.operations(rate * WARM_BURST_S)
    return rate


def is_warm(bursts):
    """Whether the last two bursts were long enough to tell, and caused compilation for less than 5 % of their time."""
    load_s = sum(burst.load_s for burst in bursts[-2:])
    return load_s > 1.5 * WARM_BURST_S and sum(burst.compiler_s for burst in bursts[-2:]) < 0.05 * load_s


def measure(cases, start, launch, rounds, seconds, ratios, tls):
    """One launch of both builds: all cases, some rounds of each. `start` has the commands of A and B, by their
    names. Adds B's CPU time divided by A's to the lists in `ratios`, by case name; returns both servers, stopped."""
    server_core, load_core = cores()[:2]
    a, b = start
    with contextlib.ExitStack() as stack:
        # Who starts first gets the better memory at times. To save time, each warms up on a core of its own.
        servers = [stack.enter_context(Server(name, start[name], core, tls=tls, is_cold=True))
                   for name, core in zip(alternate(start, launch), (server_core, load_core))]
        for server in servers:
            server.await_warm_up()
            for thread in server.threads():
                with contextlib.suppress(ProcessLookupError):
                    os.sched_setaffinity(int(thread.name), {server_core})
        for case in cases:
            began = time.monotonic()
            if case.once:
                for server in servers:
                    case.once(server)
            ops = case.operations(warm(servers, case, load_core) * seconds)
            for r in range(rounds):
                us, _ = run_round(alternate(servers, r), case, ops, load_core)
                ratios[case.name].append(us[b] / us[a])
                await_compilers(servers)
            say(f"launch {launch + 1}: {case.name:20} ratio {spread(ratios[case.name][-rounds:])}, in {time.monotonic() - began:.0f} s")
        return servers
