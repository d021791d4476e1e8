"""The cases of benchmarks/run: what redis-benchmark sends, and what must be there before."""
import hashlib
import random

from common import VALUE_BYTES, encode, load, pipe

VALUE = "x" * VALUE_BYTES
ANY = "__rand_int__"  # redis-benchmark puts a random number of 12 digits there
MILLION = 1_000_000
GROUP = 100  # elements in one command of a preparation


class Case:
    """
    :param args: the end of redis-benchmark's command line
    :param keys: how many different numbers __rand_int__ stands for
    :param once: called with the server, before the first measurement after its start
    :param each: called with the server and the number of operations, before each measurement
    :param ops_max: operations of one measurement, at most
    :param clients: how many connections send the operations; a measurement has at least one pipeline on each
    """

    def __init__(self, name, args, pipeline, keys=MILLION, once=None, each=None, ops_max=None, clients=50):
        self.name, self.args, self.pipeline, self.clients = name, args, pipeline, clients
        self.keys, self.once, self.each, self.ops_max = keys, once, each, ops_max
        # A first burst that is short for commands on 100,000 elements, too.
        self.first_ops = 100 if name.endswith(("-100k", "-1m")) else 20_000 * pipeline ** 0.7

    def operations(self, wanted):
        """About so many, as redis-benchmark can spread them over its connections."""
        step = self.clients * self.pipeline
        return max(step, int(min(wanted, self.ops_max or wanted)) // step * step)


def fill(server, command, elements):
    """Sends a command with GROUP elements at a time; an element is a list of arguments."""
    def chunks():
        group = []
        for e in elements:
            group += e
            if len(group) >= GROUP * len(e):
                yield encode(*command, *group)
                group = []
        if group:
            yield encode(*command, *group)
    pipe(server, chunks())


def numbers(n):
    return ("%012d" % i for i in range(n))


def filled(key, command, element, n):
    """A preparation that fills a key with n elements, made of numbers."""
    def prepare(server, ops=n):
        server.call("DEL", key)
        fill(server, command, (element(i) for i in numbers(ops)))
    return prepare


def deleted(key):
    return lambda server, ops: server.call("DEL", key)


def strings(millions):
    """The string keys that redis-benchmark's own tests use; what is there already stays."""
    def prepare(server):
        have = server.call("DBSIZE")
        if have < millions * MILLION:
            load(server, 0, millions * MILLION)
        if server.call("EXISTS", "counter:" + "0" * 12) == 0:
            load(server, 0, MILLION, "counter:", b"0")
    return prepare


MSET10 = ["mset", *(f for _ in range(10) for f in ("key:" + ANY, VALUE))]

CORE = [
    Case("get-p1", ["-t", "get"], 1, once=strings(1)),
    Case("set-p1", ["-t", "set"], 1, once=strings(1)),
    Case("get-p16", ["-t", "get"], 16, once=strings(1)),
    Case("set-p16", ["-t", "set"], 16, once=strings(1)),
    Case("get-p64", ["-t", "get"], 64, once=strings(1)),
    Case("set-p64", ["-t", "set"], 64, once=strings(1)),
    Case("incr-p64", ["-t", "incr"], 64, once=strings(1)),
    Case("mset10-p16", MSET10, 16, once=strings(1)),
    Case("get-p16-5m", ["-t", "get"], 16, 5 * MILLION, once=strings(5)),
    Case("get-p64-5m", ["-t", "get"], 64, 5 * MILLION, once=strings(5)),
]

ELEMENT = "element:" + ANY


def halves(key, command, element):
    """Two collections of 100,000 elements, half of which are in both."""
    def prepare(server):
        for name, first in (("a", 0), ("b", 50_000)):
            server.call("DEL", key + name)
            fill(server, [command, key + name], (element("%012d" % i) for i in range(first, first + 100_000)))
    return prepare


def entries(server, ops):
    """A stream of the ids 0-1, 1-0, 2-0, …, with a group that has had none of them yet."""
    server.call("DEL", "xs")
    pipe(server, (encode("XADD", "xs", f"{i}-1", "field", VALUE) for i in range(ops)))
    server.call("XGROUP", "CREATE", "xs", "g", "0")


def delivered(server, ops):
    entries(server, ops)
    for _ in range(0, ops, 10_000):
        server.call("XREADGROUP", "GROUP", "g", "c", "COUNT", 10_000, "STREAMS", "xs", ">")


def hyperloglogs(server):
    for k in range(10):
        fill(server, ["PFADD", f"hll{k}"], ([f"{k}:{i}"] for i in range(20_000)))


def places(server):
    r = random.Random(1)
    fill(server, ["GEOADD", "geo"], ([f"{r.uniform(-180, 180):.6f}", f"{r.uniform(-85, 85):.6f}", i]
                                     for i in numbers(MILLION)))


TYPES = [
    Case("lpush-p64", ["lpush", "l", VALUE], 64, each=deleted("l")),
    Case("rpop-p64", ["rpop", "l"], 64, each=filled("l", ["LPUSH", "l"], lambda i: [VALUE], MILLION), ops_max=MILLION),
    Case("lrange100-p1", ["lrange", "l100", "0", "99"], 1, once=filled("l100", ["RPUSH", "l100"], lambda i: [VALUE], 100)),
    Case("lrange100-p16", ["lrange", "l100", "0", "99"], 16, once=filled("l100", ["RPUSH", "l100"], lambda i: [VALUE], 100)),
    Case("hset-p64", ["hset", "h", ELEMENT, VALUE], 64),
    Case("hget-1m-p64", ["hget", "h1m", ELEMENT], 64,
         once=filled("h1m", ["HSET", "h1m"], lambda i: ["element:" + i, VALUE], MILLION)),
    Case("sadd-p64", ["sadd", "s", ELEMENT], 64, each=deleted("s")),
    Case("spop-p64", ["spop", "s"], 64, each=filled("s", ["SADD", "s"], lambda i: ["element:" + i], MILLION), ops_max=MILLION),
    Case("sismember-1m-p64", ["sismember", "s1m", ELEMENT], 64,
         once=filled("s1m", ["SADD", "s1m"], lambda i: ["element:" + i], MILLION)),
    Case("zadd-p64", ["zadd", "z", ANY, ELEMENT], 64, each=deleted("z")),
    Case("zrank-1m-p64", ["zrank", "z1m", ELEMENT], 64,
         once=filled("z1m", ["ZADD", "z1m"], lambda i: [i, "element:" + i], MILLION)),
    Case("zrangebyscore-1m-p64", ["zrangebyscore", "z1m", ANY, "+inf", "LIMIT", "0", "10"], 64,
         once=filled("z1m", ["ZADD", "z1m"], lambda i: [i, "element:" + i], MILLION)),
    Case("zpopmin-p64", ["zpopmin", "z"], 64, each=filled("z", ["ZADD", "z"], lambda i: [i, "element:" + i], MILLION), ops_max=MILLION),
    Case("sinter-100k", ["sinter", "sa", "sb"], 1, clients=2, once=halves("s", "SADD", lambda i: ["element:" + i])),
    Case("zunionstore-100k", ["zunionstore", "zu", "2", "za", "zb"], 1, clients=2, once=halves("z", "ZADD", lambda i: [i, "element:" + i])),
    Case("xadd-p64", ["xadd", "x", "*", "field", VALUE], 64, each=deleted("x")),
    Case("xreadgroup-p64", ["xreadgroup", "GROUP", "g", "c", "COUNT", "1", "STREAMS", "xs", ">"], 64, each=entries, ops_max=MILLION),
    Case("xack-p64", ["xack", "xs", "g", ANY + "-1"], 64, each=delivered, ops_max=MILLION),
    Case("pfadd-p64", ["pfadd", "hll", ELEMENT], 64),
    Case("pfcount10-p16", ["pfcount", *(f"hll{k}" for k in range(10))], 16, once=hyperloglogs),
    Case("geosearch-1m-p16", ["geosearch", "geo", "FROMLONLAT", "13.361", "38.115", "BYRADIUS", "100", "km"], 16, once=places),
]


def script(text):
    """The SHA-1 of a script, and a preparation that loads it."""
    return hashlib.sha1(text.encode()).hexdigest(), lambda server: server.call("SCRIPT", "LOAD", text)


ONE, load_one = script("return 1")
# At most ARGV[2] calls in the last ARGV[1] ms, by a log of the calls; five commands.
LIMITER, load_limiter = script("""
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - ARGV[1])
local used = redis.call('ZCARD', KEYS[1])
if used >= tonumber(ARGV[2]) then return 0 end
redis.call('ZADD', KEYS[1], now, time[2] .. used)
redis.call('PEXPIRE', KEYS[1], ARGV[1])
return 1""")
LIMIT = ["1", "limit:" + ANY, "1000", "10"]
# The same with a key that the call does not declare, as job queues do.
SUM, load_sum = script("return redis.call('INCR', 'sum:' .. ARGV[1])")
SUM_OF_KEY, load_sum_of_key = script("return redis.call('INCR', KEYS[1])")


def load_function(server):
    server.call("FUNCTION", "LOAD", "REPLACE", "#!lua name=sums\n"
                "redis.register_function('sum', function(keys) return redis.call('INCR', keys[1]) end)")


SCRIPTS = [
    Case("fcall-p16", ["fcall", "sum", "1", "sum:" + ANY], 16, 100_000, once=load_function),
    Case("evalsha-p1", ["evalsha", ONE, "0"], 1, once=load_one),
    Case("evalsha-p16", ["evalsha", ONE, "0"], 16, once=load_one),
    Case("limiter-p16", ["evalsha", LIMITER, *LIMIT], 16, 100_000, once=load_limiter),
    Case("declared-p16", ["evalsha", SUM_OF_KEY, "1", "sum:" + ANY], 16, 100_000, once=load_sum_of_key),
    Case("undeclared-p16", ["evalsha", SUM, "0", ANY], 16, 100_000, once=load_sum),
    Case("new-text-p16", ["eval", "return " + ANY, "0"], 16, 1_000 * MILLION),
]

SIZES = {"1k": 1 << 10, "16k": 16 << 10, "100k": 100 << 10, "1m": 1 << 20}


def cache(size, maxmemory):
    """A preparation: 100 MiB of values of a size, or a cache of 256 MiB that is full of them."""
    def prepare(server):
        server.call("FLUSHALL", "SYNC")
        server.call("CONFIG", "SET", "maxmemory", maxmemory, "maxmemory-policy", "allkeys-lru")
        load(server, 0, ((300 if maxmemory else 100) << 20) // size, value=b"x" * size)
    return prepare


def sized(name, size):
    pipeline, keys = 16 if size <= 1024 else 1, (100 << 20) // size
    args = lambda test: ["-d", str(size), "-t", test]
    return [Case(f"get-{name}", args("get"), pipeline, keys, once=cache(size, 0)),
            Case(f"set-{name}", args("set"), pipeline, keys, once=cache(size, 0)),
            Case(f"evict-{name}", args("set"), pipeline, 1_000 * MILLION, once=cache(size, 256 << 20))]


VALUES = [case for name, size in SIZES.items() for case in sized(name, size)]
VALUES.append(Case("connect", ["-k", "0", "-t", "ping_mbulk"], 1))

TLS = [Case(f"get-p{depth}", ["-t", "get"], depth, once=strings(1)) for depth in (1, 16)]

SMALL = 20_000  # keys of each type


def small_values(server):
    """Many strings and small collections, as applications have them."""
    if server.call("EXISTS", "h:" + "0" * 12) == 0:
        load(server, 0, SMALL)
        names = [f"name{n}" for n in range(10)]
        pairs = [word for n, name in enumerate(names) for word in (n, name)]
        pipe(server, (encode("HSET", "h:" + i, *pairs) + encode("ZADD", "z:" + i, *pairs) + encode("SADD", "s:" + i, *names)
                      + encode("RPUSH", "l:" + i, *names) for i in numbers(SMALL)))


EVERYDAY = [Case(line.split()[0] + "-small", line.replace("#", ANY).split(), 16, SMALL, once=small_values) for line in [
    "mget key:# key:# key:# key:# key:#", "exists key:#", f"setex ttl:# 1000 {VALUE}", "expire key:# 100000",
    "hget h:# 5", "hgetall h:#", "hincrby h:# count 1", "lrange l:# 0 -1", "lmove l:# l:# LEFT RIGHT",
    "smembers s:#", "sinter s:# s:#", "zincrby z:# 1 name5", "zrange z:# 0 -1 WITHSCORES",
    "xadd x:# MAXLEN 10 * field value", "setbit b:# 100 1", "scan 0 MATCH key:*1 COUNT 100"]]


def configured(*settings, keys=0):
    """A preparation: these settings in place of those of any other case, and so many strings."""
    def prepare(server):
        server.call("CONFIG", "SET", "appendonly", "no", "maxmemory", 0, "notify-keyspace-events", "")
        server.call("FLUSHALL", "SYNC")
        server.call("ACL", "SETUSER", "app", "reset", "on", ">secret", "~session:*", "~key:*", "+@all")
        if settings:
            server.call("CONFIG", "SET", *settings)
        load(server, 0, keys)
    return prepare


FULL = ["maxmemory", "64mb", "maxmemory-policy", "allkeys-lru"]
PRODUCTION = [
    Case("set-log-p16", ["-t", "set"], 16, once=configured("appendonly", "yes", "auto-aof-rewrite-percentage", 0, keys=MILLION)),
    Case("set-full-p16", ["-t", "set"], 16, 1_000 * MILLION, once=configured(*FULL, keys=MILLION)),
    Case("get-full-p16", ["-t", "get"], 16, once=configured(*FULL, keys=MILLION)),
    Case("set-events-p16", ["-t", "set"], 16, once=configured("notify-keyspace-events", "Ex", keys=MILLION)),
    Case("get-acl-p16", ["--user", "app", "-a", "secret", "-t", "get"], 16, once=configured(keys=MILLION)),
]

SUITES = {"core": CORE, "everyday": EVERYDAY, "production": PRODUCTION,
          "types": TYPES, "scripts": SCRIPTS, "sizes": VALUES, "tls": TLS}
