"""What a scenario of benchmarks/all works with: seeded inputs, templates of requests, and rows.

In a template, <name> stands for an input of that kind. It is the same wherever it appears in one operation, also on the
peer's side; <name2> is another of the same kind. A semicolon separates the commands of an operation."""
import collections
import contextlib
import dataclasses
import itertools
import random
import re
import shlex
import string

from tasks import Task, pipelined

Figure = collections.namedtuple("Figure", "name ours theirs peer measure is_linear", defaults=[False])
LETTERS = string.ascii_letters + string.digits
WORDS = 5000


@dataclasses.dataclass
class Row:
    """
    :param measure: CPU or wall
    :param is_linear: whether an operation's work grows with the scenario's size
    :param tolerance: the share of the answers that may differ, for approximate structures
    """
    name: str
    ours: Task
    theirs: Task
    measure: str = "CPU"
    is_linear: bool = False
    tolerance: float = 0


def repeat(template, count):
    """A part of a template several times, with 0, 1, 2, … in place of #."""
    return " ".join(template.replace("#", str(n)) for n in range(count))


def drawn(one):
    """A kind of input, from a function that draws one."""
    return lambda draw, count: [one(draw) for _ in range(count)]


def pooled(one, size):
    """The same for inputs that take long to draw: there are only so many different ones."""
    return lambda draw, count: draw.choices(drawn(one)(draw, min(size, count)), k=count)


def below(limit):
    return lambda draw, count: list(map(str, draw.choices(range(limit), k=count)))


def text(draw, least, most):
    return "".join(draw.choices(LETTERS, k=draw.randint(least, most)))


class Stage(contextlib.ExitStack):
    """One scenario at one size. What it has changed on the servers is undone when it closes."""

    def __init__(self, rig, size, seed):
        super().__init__()
        self.rig, self.size, self.seed = rig, size, seed
        draw = random.Random(seed)
        # Without vowels, no word is a stop word or has another's stem.
        words = list(dict.fromkeys("".join(draw.choices("bcfghjkmnpqrtvwxz", k=draw.randint(4, 9))) for _ in range(WORDS)))
        zipf = list(itertools.accumulate(1 / rank for rank in range(1, len(words) + 1)))
        self.kinds = {
            "n": lambda _, count: list(map(str, range(count))),  # the operation's number
            "i": below(size), "digit": below(10), "number": below(100_000),
            "price": pooled(lambda d: f"{d.uniform(0, 1000):.2f}", 20_000),
            "word": lambda d, count: d.choices(words, cum_weights=zipf, k=count),
            "city": lambda d, count: d.choices(words[-200:], k=count),
            "value": pooled(lambda d: text(d, 10, 120), 2000),
            **{name: pooled(lambda d, half=half: d.randbytes(half).hex(), 200_000 // half + 2)
               for name, half in (("kb", 500), ("hundredkb", 50_000), ("mb", 500_000))}}
        self._columns = {}

    def use(self, ours, theirs):
        """Chooses the two servers that get the commands."""
        self.ours, self.theirs = self.pair = ours, theirs
        self._empty_bytes = [self._used_bytes(server) for server in self.pair]
        for server in self.pair:
            self.callback(server.call, "FLUSHALL", "SYNC")

    def configure(self, name, value, servers=None):
        for server in servers or self.pair:
            self.callback(server.call, "CONFIG", "SET", name, server.call("CONFIG", "GET", name)[1])
            server.call("CONFIG", "SET", name, value)

    def column(self, name, count):
        if (name, count) not in self._columns:
            self._columns[name, count] = self.kinds[name.rstrip(string.digits)](random.Random(f"{self.seed} {name} {count}"), count)
        return self._columns[name, count]

    def texts(self, template, count):
        parts = re.split(r"<([a-z]+\d*)>", template)
        columns = [self.column(part, count) if at % 2 else [part] * count for at, part in enumerate(parts) if part]
        return columns[0] if len(columns) == 1 else list(map("".join, zip(*columns)))

    def operations(self, template, count):
        """So many tuples of encoded commands."""
        def bulks(word):
            if "<" not in word:
                return [f"${len(word)}\r\n{word}\r\n"] * count
            return [f"${len(filled)}\r\n{filled}\r\n" for filled in self.texts(word, count)]

        lines = [words for line in template.split(";") if (words := shlex.split(line))]
        return list(zip(*([(f"*{len(words)}\r\n" + "".join(command)).encode("latin-1") for command in zip(*map(bulks, words))] for words in lines)))

    def _both(self, template, floor, count):
        ours = self.operations(template, count)
        return ours, self.operations(floor, count) if floor else ours

    def send(self, server, operations, before=""):
        task = pipelined(server, operations, 1000, self._once(before))
        for replies in task.run():
            if error := re.search(rb"(?:^|\n)-[A-Z]{3}.*", replies):
                raise RuntimeError(f"{server.label}: {error[0]}")

    def _once(self, template):
        return self.operations(template, 1)[0] if template else ()

    def fill(self, template, floor=None, count=None):
        """Sends an operation to both servers, by default as often as the size says. The peer gets `floor` if there is one."""
        for server, operations in zip(self.pair, self._both(template, floor, count or self.size)):
            self.send(server, operations)

    def row(self, name, template, floor=None, count=2000, client=pipelined, view=None, their_view=None, before=None, their_before=None,
            is_linear=False, tolerance=0, **options):
        """A row of commands. The options are those of the client, and the views choose what is compared of an answer."""
        tasks = []
        for server, operations, part, first in zip(self.pair, self._both(template, floor, count), (view, their_view or view),
                                                   (before, their_before or before)):
            task = client(server, operations, **options, **({"before": self._once(first)} if first else {}))
            tasks.append(task.view(part) if part else task)
        if floor:
            tasks[1] = tasks[1].floor(", ".join(dict.fromkeys(line.split()[0] for line in floor.split(";") if line.strip())))
        return Row(name, *tasks, is_linear=is_linear, tolerance=tolerance)

    def scan(self, name, template, floor=None, **options):
        """A row of one operation whose work grows with the size."""
        return self.row(name, template, floor, count=1, is_linear=True, **options)

    @staticmethod
    def _used_bytes(server):
        return int(server.info("memory")["used_memory"])

    def memory(self, floor=None):
        """A row for the memory that the servers have gained."""
        ours, theirs = (self._used_bytes(server) - empty for server, empty in zip(self.pair, self._empty_bytes))
        return Figure("memory", ours, theirs, f"floor: {self.theirs.label}, {floor}" if floor else self.theirs.label, "memory", True)
