"""A bystander: another client, in a process of its own, that reads a key every millisecond."""
import multiprocessing
import socket
import time

from common import encode, read_reply


def _run(port, pipe):
    with socket.create_connection(("127.0.0.1", port), 60) as connection:
        replies, waits = connection.makefile("rb"), []
        while True:
            began = time.perf_counter()
            connection.sendall(encode("EXISTS", f"probe:{len(waits)}"))
            read_reply(replies)
            waits.append((time.perf_counter() - began) * 1000)
            if pipe.poll(0.001):
                pipe.recv()
                pipe.send(sorted(waits)[int(len(waits) * 0.999)])
                waits = []


class Probe:
    def __init__(self, server):
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.get_context("fork").Process(target=_run, args=(server.port, theirs), daemon=True)
        self.process.start()
        theirs.close()

    def p999_ms(self):
        """The 99.9th percentile of the waits since the last call."""
        self.pipe.send(None)
        return self.pipe.recv()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.terminate()
        self.process.join()
