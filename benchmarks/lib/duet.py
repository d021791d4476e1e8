"""Measures the CPU per operation of two builds of Hydrion while both are under load on the same core.

This is duet benchmarking: when a shared host changes its speed, both builds see the same change. Only the ratio
means something, since each build also disturbs the other's caches."""
import contextlib
import os
import time

from common import Load, Server, alternate, cores, say, spread

WARM_BURSTS_MAX = 20
WARM_BURST_S = 0.5
IDLE_POLL_S = 0.03
IDLE_POLLS_MAX = 200


def run_round(servers, case, ops, core):
    """Sends `ops` operations to each server at once. Returns the µs of CPU per operation by server name, and the
    operations per second of the slower server."""
    if case.each:
        for server in servers:
            case.each(server, ops)
    before_ns = {server: server.cpu_ns() for server in servers}
    loads = [Load(server, case.args, ops, case.keys, case.pipeline, core=core) for server in servers]
    rate = min(load.finish().rate for load in loads)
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
    """Runs the case until two bursts in a row cause next to no compilation; returns the operations per second."""
    ops, used_s = case.operations(case.first_ops), []
    for _ in range(WARM_BURSTS_MAX):
        _, rate = run_round(servers, case, ops, core)
        ops = case.operations(rate * WARM_BURST_S)
        used_s.append(await_compilers(servers))
        if len(used_s) > 2 and used_s[-1] - used_s[-3] < WARM_BURST_S / 10:
            break
    return rate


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
            if case.once:
                for server in servers:
                    case.once(server)
            ops = case.operations(warm(servers, case, load_core) * seconds)
            for r in range(rounds):
                us, _ = run_round(alternate(servers, r), case, ops, load_core)
                ratios[case.name].append(us[b] / us[a])
                await_compilers(servers)
            say(f"launch {launch + 1}: {case.name:20} ratio {spread(ratios[case.name][-rounds:])}")
        return servers
