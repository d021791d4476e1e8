"""Fetches a million rows from Hydrion's PostgreSQL port and from PostgreSQL, with the same clients. Needs Debian's postgresql."""
import argparse
import contextlib
import glob
import os
import shutil
import subprocess
import tempfile
import time

import common

COLUMNS = "id bigint, quantity int, price numeric(12,2), weight double precision, at_time timestamptz, city text"
SELECT = "SELECT * FROM sales"
WARM_UP_ROUNDS = 2


@contextlib.contextmanager
def postgres(programs):
    """Runs a PostgreSQL whose buffers hold the table, and yields its port."""
    port = common.free_port()
    user = "postgres" if os.geteuid() == 0 else None  # it refuses to run as root
    with tempfile.TemporaryDirectory(prefix="bench-postgres-") as folder:
        if user:
            shutil.chown(folder, user)
        run = lambda program, *args: subprocess.run([f"{programs}/{program}", "-D", folder, *args], user=user, cwd=folder,
                                                    check=True, stdout=subprocess.DEVNULL)
        run("initdb", "--no-sync", "-A", "trust", "-U", "postgres", "-E", "UTF8", "--no-locale")
        run("pg_ctl", "start", "-l", "log", "-o", f"-p {port} -k {folder} -c shared_buffers=512MB -c fsync=off -c timezone=UTC")
        try:
            yield port
        finally:
            run("pg_ctl", "stop", "-m", "immediate")


def csv(rows):
    return "".join(f"{n},{n % 97},{n * 7919 % 100000 / 100:.2f},{n / 7},"
                   f"2026-{n % 12 + 1:02}-{n % 28 + 1:02} {n % 24:02}:{n % 60:02}:{n % 59:02},city {n * 31 % 5000}\n" for n in range(rows))


def client(programs, port, program, *args, text="", output=subprocess.DEVNULL):
    line = [f"{programs}/{program}", "-h", "127.0.0.1", "-p", str(port), "-U", "postgres", *args, "postgres"]
    return subprocess.run(line, input=text, text=True, check=True, stdout=output).stdout


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=1_000_000)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--no-write", action="store_true", help="only print the report")
    options = parser.parse_args()
    found = glob.glob("/usr/lib/postgresql/*/bin/initdb") or common.fail("needs Debian's package postgresql")
    programs = os.path.dirname(max(found))
    cases = {
        "libpq holds the result (pgbench)": ["pgbench", "-n", "-t", "1", "-M", "extended", "-f", "-"],
        "psql prints the result": ["psql", "-XAt", "-c", SELECT],
        "COPY TO STDOUT as CSV": ["psql", "-X", "-c", "COPY sales TO STDOUT CSV"],
    }
    ours = common.free_port()
    arguments = ["--postgres-port", str(ours), "--http-port", "0", "--warm-up", "no"]
    with common.Server("hydrion", common.hydrion_command(), args=arguments) as server, postgres(programs) as theirs:
        ports, data = [ours, theirs], csv(options.rows)
        for port in ports:
            client(programs, port, "psql", "-X", "-c", f"CREATE TABLE sales ({COLUMNS})", "-c", "COPY sales FROM STDIN CSV", text=data)
        client(programs, theirs, "psql", "-X", "-c", "VACUUM ANALYZE")
        if len({client(programs, port, "psql", "-XAt", "-c", SELECT + " ORDER BY id", output=subprocess.PIPE) for port in ports}) > 1:
            common.fail("the servers return different rows")
        rows = []
        for name, line in cases.items():
            seconds = {port: [] for port in ports}
            for round_number in range(WARM_UP_ROUNDS + options.rounds):
                for port in common.alternate(ports, round_number):
                    began = time.monotonic()
                    client(programs, port, *line, text=SELECT)
                    seconds[port].append(time.monotonic() - began)
            warm = [seconds[port][WARM_UP_ROUNDS:] for port in ports]
            rows.append([name, *map(common.spread, warm), f"{common.median(warm[0]) / common.median(warm[1]):.2f}"])
        version = client(programs, theirs, "psql", "-XAt", "-c", "SHOW server_version", output=subprocess.PIPE).split()[0]
        body = (f"Seconds to connect and fetch {options.rows:,} rows of `{COLUMNS}` over loopback: the median and range of {options.rounds} "
                f"alternating rounds, after {WARM_UP_ROUNDS} to warm up. Both servers return the same text. PostgreSQL's CPU time counts as "
                "that of other processes.\n\n" + common.table(["client", "Hydrion", f"PostgreSQL {version}", "ratio"], rows))
        common.report("Fetching rows through the PostgreSQL port", [server], body, not options.no_write)


if __name__ == "__main__":
    main()
