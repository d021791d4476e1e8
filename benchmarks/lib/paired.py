"""Measures the CPU per operation of two servers, A and B, in interleaved rounds."""
import time

from common import Load, Server, alternate, cores, median, say, spread

WARM_BURSTS = 8


class Sample:
    def __init__(self, server, case, ops, core):
        if case.each:
            case.each(server, ops)
        cpu_ns, start_s = server.cpu_ns(), time.monotonic()
        x = Load(server, case.args, ops, case.keys, case.pipeline, case.clients, core=core).finish()
        self.us = (server.cpu_ns() - cpu_ns) / ops / 1000
        self.seconds = time.monotonic() - start_s
        self.rate, self.p99 = x.rate, x.p99_ms


def warm(server, case, seconds, core):
    """Runs the case until the CPU per operation settles; returns the operations for one measurement."""
    ops, last, burst_s = case.operations(case.first_ops), None, min(1.0, seconds)
    for burst in range(WARM_BURSTS):
        s = Sample(server, case, ops, core)
        settled = last is not None and s.seconds > 0.5 * burst_s and abs(s.us / last - 1) < 0.05
        last, ops = s.us, case.operations(s.rate * burst_s)
        if settled and burst >= 2:
            break
    return case.operations(s.rate * seconds)


def measure(cases, start, rounds, first_round, seconds, samples, tls):
    """One launch of both servers: all cases, some rounds of each. `start` has the commands of A and B, by
    their names. Adds to `samples`, by case name and server name; returns both servers, stopped."""
    server_core, load_core = cores()[:2]
    # Who starts first gets the better memory at times.
    names = alternate(start, first_round)
    with (Server(names[0], start[names[0]], server_core, tls=tls) as one,
          Server(names[1], start[names[1]], server_core, tls=tls) as two):
        by_name = {one.name: one, two.name: two}
        say("A is %s, B is %s" % tuple(by_name[name].label for name in start))
        for case in cases:
            for s in (one, two):
                if case.once:
                    case.once(s)
            ops = {s: warm(s, case, seconds, load_core) for s in (one, two)}
            mine = samples.setdefault(case.name, {name: [] for name in start})
            for r in range(first_round, first_round + rounds):
                for name in alternate(start, r):
                    s = by_name[name]
                    mine[name].append(Sample(s, case, ops[s], load_core))
            x, h = ([median([x.us for x in mine[n][-rounds:]]) for n in start])
            say(f"{case.name:20} A {x:8.2f} µs   B {h:8.2f} µs   ratio {spread(ratios(mine)[-rounds:])}")
        return [by_name[name] for name in start]


def ratios(samples):
    """CPU per operation of B over that of A, for each round of a case."""
    return [b.us / a.us for a, b in zip(*samples.values())]
