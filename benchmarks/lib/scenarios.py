"""The rows of benchmarks/all. A scenario prepares data of a size, and yields the rows that use them; stage.py explains the templates.

Its rows run in turns and repeat their passes, so a pass must not spoil the data for itself or for the others."""
import array
import base64
import collections
import contextlib
import dataclasses
import hashlib
import json
import os
import shlex
import shutil
import sqlite3
import subprocess
import tempfile
import time

from common import ROOT, encode, read_reply
from rig import await_true
from stage import Figure, Row, below, drawn, pooled, repeat, text
from tasks import Connection, Session, Task, http, output, pipelined, program, reconnecting, single

Scenario = collections.namedtuple("Scenario", "name rows size patience tools")
SCENARIOS = []


def scenario(size=None, patience=1, tools=()):
    """
    :param size: the usual size; None: nothing in it could grow
    :param patience: a factor for the time that its rows may take to warm up; with 0, they run once, for programs that start anew each time
    :param tools: the programs that it needs besides Valkey
    """
    return lambda rows: SCENARIOS.append(Scenario(rows.__name__, rows, size, patience, tools))


def accepted(_):
    """The view of an answer that the other side has no equivalent of. An error still fails the row."""
    return True


def pairs(flat):
    return dict(zip(flat[::2], flat[1::2]))


def cells(reply):
    return [cell for part in reply for cell in cells(part)] if isinstance(reply, list) else [reply.decode() if isinstance(reply, bytes) else str(reply)]


def script(s, source):
    """Loads a script on both servers, and returns the beginning of its call."""
    for server in s.pair:
        server.call("SCRIPT", "LOAD", source)
    return "EVALSHA " + hashlib.sha1(source.encode()).hexdigest()


def is_idle(server):
    info = server.info("persistence")
    return all(info[field] == "0" for field in ("aof_rewrite_in_progress", "aof_rewrite_scheduled", "rdb_bgsave_in_progress"))


def with_log(s, servers):
    s.configure("auto-aof-rewrite-percentage", 0, servers)
    s.configure("appendonly", "yes", servers)
    await_true(lambda: all(map(is_idle, servers)))


def sqlite(s, schema):
    """A file that is as durable as a log which is synced every second."""
    database = s.enter_context(contextlib.closing(sqlite3.connect(f"{tempfile.mkdtemp(dir=s.rig.folder)}/db")))
    database.executescript(f"PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL; CREATE TABLE t {schema}")
    return database


def in_sqlite(database, statement, parameters, batch):
    """A statement for each tuple of parameters, in transactions of a batch. An answer is the rows of one."""
    def run():
        answers = []
        for at in range(0, len(parameters), batch):
            with database:
                answers += [database.execute(statement, each).fetchall() for each in parameters[at:at + batch]]
        return answers
    return Task("SQLite in Python", run, [os.getpid()], len(parameters))


# ---- Redis's own features


@scenario(20_000)
def strings(s):
    """keys with values of 10 to 120 bytes"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill("SET user:<n>:name <value>")
    yield s.memory()
    yield s.row("get", "GET user:<i>:name", count=10_000)
    yield s.row("set", "SET user:<i>:name <value>", count=10_000)
    yield s.row("get-single", "GET user:<i>:name", count=1000, client=single)
    yield s.row("set-single", "SET seen:<i> <value>", count=1000, client=single)
    yield s.row("get-one-client", "GET user:<i>:name", count=1000, client=single, clients=1)
    yield s.row("set-ex", "SET session:<i> <value> EX 1<number>000")
    yield s.row("set-del", "SET lock:<i> <word> NX; DEL lock:<i>")
    yield s.row("expire-persist", "EXPIRE user:<i>:name 5000; PERSIST user:<i>:name")
    yield s.row("mget", "MGET " + repeat("user:<i#>:name", 10), count=1000)
    yield s.row("mset", "MSET " + repeat("user:<i#>:name <value#>", 10), count=1000)
    yield s.row("incr", "INCRBY visits:<i> <digit>")
    yield s.row("incrbyfloat", "INCRBYFLOAT balance:<i> <price>")
    yield s.row("append", "SET note:<i> <word>; APPEND note:<i> <value>; GETRANGE note:<i> 3 20")
    yield s.row("multi-exec", "WATCH stock:<i>; MULTI; DECR stock:<i>; GET user:<i2>:name; EXEC", count=1000, depth=20)
    yield s.row("scan", "SCAN 0 MATCH user:*<digit>:name COUNT 500", count=20, view=lambda r: all(key.endswith(b":name") for key in r[1]))
    yield s.scan("keys", "KEYS user:*77:name", view=sorted)


@scenario()
def values(s):
    """values of 1 KB to 1 MB"""
    s.use(s.rig.hydrion, s.rig.valkey)
    for name, kind, count, options in (("1kb", "kb", 3000, {"depth": 16}), ("100kb", "hundredkb", 200, {"client": single, "clients": 10}),
                                       ("1mb", "mb", 20, {"client": single, "clients": 2})):
        s.fill(f"SET {kind}:<n> <{kind}>", count=count)
        yield s.row(f"get-{name}", f"GET {kind}:<n>", count=count, **options)
        yield s.row(f"set-{name}", f"SET {kind}:<n> <{kind}>", count=count, **options)
    yield s.row("bitcount-100kb", "BITCOUNT hundredkb:<n>", count=100)
    yield s.row("bitop-100kb", "BITOP XOR bits hundredkb:<n> hundredkb:<digit>", count=100)


@scenario(2000, patience=0.8)
def small(s):
    """collections of each type, with ten elements"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill(f"HSET h:<n> {repeat('field# <word#>', 10)}; RPUSH l:<n> {repeat('<word#>', 10)}; SADD s:<n> {repeat('<word#>', 10)};"
           f"ZADD z:<n> {repeat('<price#> <word#>', 10)}")
    yield s.memory()
    s.fill(repeat("XADD x:<n> 1-1# item <word#>;", 10), count=500)
    yield s.row("hset", "HSET h:<i> field<digit> <word>")
    yield s.row("hget", "HGET h:<i> field<digit>")
    yield s.row("hgetall", "HGETALL h:<i>", count=1000, view=pairs)
    yield s.row("hincrby", "HINCRBY counts:<i> day<digit> 1")
    yield s.row("hexpire", "HSET tokens:<i> t<digit> <word>; HEXPIRE tokens:<i> 5000 FIELDS 1 t<digit>")
    yield s.row("lpush-rpop", "LPUSH l:<i> <word>; RPOP l:<i>")
    yield s.row("lrange", "LRANGE l:<i> 0 -1", count=1000)
    yield s.row("lmove", "LMOVE l:<i> l:<i2> LEFT RIGHT; LMOVE l:<i2> l:<i> LEFT RIGHT")
    yield s.row("sort", "SORT l:<i> ALPHA", count=1000)
    yield s.row("sadd-srem", "SADD s:<i> <number>x; SREM s:<i> <number>x")
    yield s.row("smembers", "SMEMBERS s:<i>", count=1000, view=sorted)
    yield s.row("sinter", "SINTER s:<i> s:<i2>", view=sorted)
    yield s.row("sunion", "SUNION s:<i> s:<i2>", count=1000, view=sorted)
    yield s.row("zadd-zrem", "ZADD z:<i> <price> <number>x; ZREM z:<i> <number>x")
    yield s.row("zrange", "ZRANGE z:<i> 0 -1 WITHSCORES", count=1000)
    yield s.row("xadd", "XADD capped:<i> MAXLEN 10 1-* item <word>")
    yield s.row("xrange", "XRANGE x:<n> - +", count=500)
    yield s.row("pfadd", "PFADD visitors:<city> <number>")
    yield s.row("setbit", "SETBIT days:<i> 1<digit><digit2> 1")
    yield s.row("dump", "DUMP z:<i>", count=1000, view=accepted)


@scenario(5000, patience=0.8)
def large(s):
    """one collection of each type, with so many elements"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.kinds["degrees"] = drawn(lambda draw: f"{draw.uniform(0, (s.size / 1000) ** 0.5):.5f}")  # the same density at each size
    s.fill("HSET h item:<n> <value>; RPUSH l <value>; SADD s item:<n>; SADD s2 item:<i><digit>; ZADD z <price> item:<n>;"
           "ZADD z2 <price2> item:<i>; GEOADD g <degrees> <degrees2> item:<n>; XADD x <n>-1 item <value>; PFADD p<digit> <n>")
    s.fill("XGROUP CREATE x workers 0", count=1)
    yield s.memory()
    yield s.row("hget", "HGET h item:<i>")
    yield s.row("hset-hdel", "HSET h new:<i> <value>; HDEL h new:<i>")
    yield s.scan("hgetall", "HGETALL h", view=pairs)
    yield s.scan("copy-del", "COPY h h2; DEL h2")
    yield s.row("lpush-rpop", "LPUSH l <value>; RPOP l")
    yield s.row("lrange", "LRANGE l 100 199", count=200)
    yield s.row("lindex", "LINDEX l <i>", count=1000)
    yield s.scan("lpos", "LPOS l missing")
    yield s.row("sismember", "SISMEMBER s item:<i><digit>")
    yield s.scan("sinter", "SINTER s s2", view=sorted)
    yield s.scan("sunionstore", "SUNIONSTORE s3 s s2")
    yield s.row("zincrby", "ZINCRBY z <digit> item:<i>; ZINCRBY z -<digit> item:<i>")
    yield s.row("zrank", "ZRANK z item:<i>")
    yield s.row("zrangebyscore", "ZRANGEBYSCORE z <price> +inf LIMIT 0 10", count=1000)
    yield s.scan("zunionstore", "ZUNIONSTORE z3 2 z z2")
    yield s.row("geosearch", "GEOSEARCH g FROMLONLAT <degrees> <degrees2> BYRADIUS 8 km ASC", count=200, view=sorted)
    yield s.row("xadd", "XADD log MAXLEN ~ 10000 1-* item <value>")
    yield s.row("xrange", "XRANGE x <i> + COUNT 100", count=50)
    yield s.row("xreadgroup-xack", "XREADGROUP GROUP workers a COUNT 1 STREAMS x >; XACK x workers <n>-1", count=1000, before="XGROUP SETID x workers 0")
    yield s.row("pfcount", "PFCOUNT p<digit> p<digit2> p<digit3>", count=50)


@scenario(10_000)
def expiry(s):
    """keys that are set, and then expire unread"""
    s.use(s.rig.hydrion, s.rig.valkey)
    row = s.row("set-and-expire", "SET session:<n> <value> PX 1<digit>", count=s.size)
    emptied = lambda server: lambda: [await_true(lambda: server.call("DBSIZE") == 0, 0.02)]
    yield Row(row.name, row.ours.then(emptied(s.ours)), row.theirs.then(emptied(s.theirs)))


@scenario(patience=2)
def eviction(s):
    """a cache of 16 MB that is full"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.configure("maxmemory-policy", "allkeys-lru")
    s.configure("maxmemory", "16mb")
    yield s.row("set", "SET page:<n> <kb>", count=24_000, depth=16)


@scenario()
def scripts(s):
    """Lua"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.kinds["order"] = pooled(order, 100)
    s.fill("FUNCTION LOAD REPLACE \"#!lua name=shop\nredis.register_function('sell', function(k, a) return redis.call('DECRBY', k[1], a[1]) end)\"", count=1)
    for server in s.pair:
        s.callback(server.call, "FUNCTION", "FLUSH")
    yield s.row("fcall", "FCALL sell 1 stock:<number> <digit>")
    yield s.row("leaderboard", script(s, """redis.call('ZINCRBY', KEYS[1], ARGV[2], ARGV[1])
        if redis.call('ZCARD', KEYS[1]) > 20 then redis.call('ZPOPMIN', KEYS[1]) end
        return redis.call('ZRANGE', KEYS[1], 0, 2, 'REV')""") + " 1 board:<city> <word> <digit>", count=1000)
    yield s.row("cjson", script(s, """local order = cjson.decode(ARGV[1])
        order.city = string.upper(order.city)
        return #cjson.encode(order)""") + " 0 <order>", count=200)
    yield s.row("strings-and-tables", script(s, """local words = {}
        for word in string.gmatch(ARGV[1], '%a+') do words[#words + 1] = string.format('%s:%d', word, #word) end
        table.sort(words)
        return table.concat(words, ',', 1, 5)""") + " 0 <kb>", count=50)


@scenario()
def messages(s):
    """Pub/Sub, and workers that wait on a list"""
    s.use(s.rig.hydrion, s.rig.valkey)

    def published(server, channel, subscribers):
        connections = [s.enter_context(contextlib.closing(Connection(server.port))) for _ in range(subscribers)]
        for connection in connections:
            connection.ask(encode("SUBSCRIBE", channel), read_reply)
        size = sum(len(encode("message", channel, value)) for value in s.column("value", 400))
        return pipelined(server, s.operations(f"PUBLISH {channel} <value>", 400), 20).then(lambda: [c.file.read(size) for c in connections])

    def handed_over(server):
        workers, pushes = [Connection(server.port) for _ in range(20)], s.operations("RPUSH jobs:<n> <value>", 20)
        pops, producer = s.operations("BLPOP jobs:<n> 0", 20), pipelined(server, pushes)

        def run():
            for worker, (pop,) in zip(workers, pops):
                worker.socket.sendall(pop)
            server.call("PING")  # lets the workers block first
            producer.run()
            return [read_reply(worker.file) for worker in workers]
        return Task(server.label, run, server.pids, len(workers))

    for subscribers in (1, 50):
        yield Row(f"publish-to-{subscribers}", *(published(server, f"news:{subscribers}", subscribers) for server in s.pair))
    yield Row("blpop", *map(handed_over, s.pair))


@scenario(patience=2)
def connections(s):
    """new connections, and TLS"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill("SET user:<n> <value>", count=2000)
    s.fill("SET page:<n> <hundredkb>", count=50)
    yield s.row("new", "GET user:<n>", count=300, client=reconnecting)
    yield s.row("tls-new", "GET user:<n>", count=20, client=reconnecting, tls=True)
    yield s.row("tls-get", "GET user:<n>", count=2000, tls=True)
    yield s.row("tls-get-single", "GET user:<n>", count=1000, client=single, tls=True)
    yield s.row("tls-get-100kb", "GET page:<n>", count=50, client=single, clients=10, tls=True)


# ---- Redis 8's features. Of its modules, Debian's and conda-forge's builds have only vector sets.


def order(draw, items=12):
    """A JSON document of about 1 KB."""
    return json.dumps({"city": text(draw, 4, 12), "views": draw.randrange(100), "items": [
        {"sku": draw.randrange(10**6), "name": text(draw, 5, 30), "price": draw.randrange(1, 400) / 4 + 0.125, "tags": ["new", text(draw, 3, 8)]}
        for _ in range(items)]}, separators=(",", ":"))


@scenario(1000)
def documents(s):
    """JSON documents of 1 KB, and one with as many items as there are documents"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.kinds.update(order=pooled(order, 300), catalog=drawn(lambda draw: order(draw, s.size)))
    s.fill("JSON.SET order:<n> $ <order>", "SET order:<n> <order>")
    yield s.memory("strings")
    s.fill("JSON.SET cart:<n> $ <order>; JSON.SET cart:<n> $.views 0; JSON.SET cart:<n> $.city '\"<city>\"'", "HSET cart:<n> city '\"<city>\"'")
    s.fill("JSON.SET catalog $ <catalog>", "SET catalog <catalog>", count=1)
    parse = script(s, "cjson.decode(ARGV[1]) return redis.call('SET', KEYS[1], ARGV[1])")
    dear = script(s, """local found = {}
        for _, item in ipairs(cjson.decode(redis.call('GET', KEYS[1])).items) do if item.price > 90 then found[#found + 1] = item.sku end end
        return found""")
    yield s.row("get", "JSON.GET order:<i>", "GET order:<i>", count=1000)
    yield s.row("set", "JSON.SET copy:<i> $ <order>", parse + " 1 copy:<i> <order>", count=300)
    yield s.row("get-field", "JSON.GET cart:<i> .city", "HGET cart:<i> city")
    yield s.row("set-field", "JSON.SET cart:<i> $.city '\"<city>\"'", "HSET cart:<i> city '\"<city>\"'", view=accepted)
    yield s.row("numincrby", "JSON.NUMINCRBY cart:<i> .views <digit>", "HINCRBY cart:<i> views <digit>", view=int)
    yield s.row("filter", "JSON.GET order:<i> '$.items[?(@.price>90)].sku'", dear + " 1 order:<i>", count=300, view=json.loads, their_view=list)
    yield s.row("large-set-field", "JSON.SET catalog $.items[<i>].name '\"<word>\"'", "HSET names <i> '\"<word>\"'", count=1000, view=accepted)
    yield s.scan("large-filter", "JSON.GET catalog '$.items[?(@.price>90)].sku'", dear + " 1 catalog", view=json.loads, their_view=list)


def await_index(server, name):
    """Waits until an index is built, linked and merged."""
    def is_ready():
        info = server.call("FT.INFO", name)
        return not any(float(info[info.index(field) + 1]) for field in ("indexing", "cleaning"))
    await_true(is_ready, 0.02)


@scenario(3000, patience=2)
def search(s):
    """an index of hashes; the floor keeps a set for each word and tag, and a sorted set of the prices"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill("FT.CREATE shop PREFIX 1 p: SCHEMA title TEXT city TAG SORTABLE price NUMERIC SORTABLE;"
           "FT.CREATE drafts PREFIX 1 d: SCHEMA title TEXT city TAG SORTABLE price NUMERIC SORTABLE", "DBSIZE", count=1)
    put = lambda p: f"HSET {p}:<n> title '{repeat('<word#>', 6)}' city <city> price <price>"
    index = lambda p: f"{repeat(f'SADD {p}-word:<word#> <n>;', 6)} SADD {p}-city:<city> <n>; ZADD {p}-prices <price> <n>; {put(p)}"
    s.fill(put("p"), index("p"))
    await_index(s.ours, "shop")
    yield s.memory("sets")
    total = lambda reply: reply[0]
    yield s.row("hset", put("d") + "; DEL d:<n>", index("d") + "; DEL d:<n>", count=500)
    yield s.row("two-words", "FT.SEARCH shop '<word> <word2>' LIMIT 0 0", "SINTERCARD 2 p-word:<word> p-word:<word2>", count=200,
                view=total, their_view=int, is_linear=True)
    yield s.row("word-and-tag", "FT.SEARCH shop '<word> @city:{<city>}' NOCONTENT", "SINTER p-word:<word> p-city:<city>", count=200,
                view=total, their_view=len, is_linear=True)
    yield s.row("range-top-ten", "FT.SEARCH shop '@price:[<price> +inf]' SORTBY price RETURN 1 price",
                "ZCOUNT p-prices <price> +inf; ZRANGEBYSCORE p-prices <price> +inf WITHSCORES LIMIT 0 10", count=50,
                view=lambda reply: [float(fields[1]) for fields in reply[2::2]], their_view=lambda reply: list(map(float, reply[1::2])))
    yield s.scan("aggregate", "FT.AGGREGATE shop * GROUPBY 1 @city REDUCE COUNT 0 AS n", "SORT p-prices BY nosort GET p:*->city",
                 view=lambda reply: {group[1]: int(group[3]) for group in reply[1:]}, their_view=collections.Counter)


@scenario(300, patience=2, tools=["redis-server"])
def vectors(s):
    """vectors of 128 components, in a vector set and in a search index"""
    s.use(s.rig.hydrion, s.rig.redis)

    def embedding(draw):  # like real ones, they vary in far fewer directions than they have components
        factors = [draw.gauss(0, 1) for _ in range(13)]
        return array.array("f", [factors[c % 13] + factors[c % 11] * factors[c % 7] for c in range(128)]).tobytes().decode("latin-1")

    s.kinds["vector"] = drawn(embedding)
    s.fill("VADD films FP32 <vector> f:<n> SETATTR '{\"year\":19<digit>0}'")
    yield s.memory()
    s.ours.call(*"FT.CREATE notes PREFIX 1 f: SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 128 DISTANCE_METRIC COSINE".split())
    s.send(s.ours, s.operations("HSET f:<n> v <vector>", s.size))
    await_index(s.ours, "notes")
    nearest = {"count": 50, "view": lambda reply: reply[0], "tolerance": 0.15}
    yield s.row("vadd", "VADD new FP32 <vector> f:<n>", count=100, before="DEL new")
    # Without NOTHREAD, Redis starts a thread for each search, and is slower.
    yield s.row("vsim", "VSIM films FP32 <vector2> COUNT 10 EF 100 NOTHREAD", **nearest)
    yield s.row("vsim-filter", "VSIM films FP32 <vector2> COUNT 10 EF 100 FILTER '.year > 1960' NOTHREAD", **nearest)
    yield s.row("ft-knn", "FT.SEARCH notes '*=>[KNN 10 @v $q EF_RUNTIME 100 AS d]' SORTBY d NOCONTENT PARAMS 2 q <vector2> DIALECT 2",
                "VSIM films FP32 <vector2> COUNT 10 EF 100 NOTHREAD", **nearest | {"view": lambda reply: reply[1], "their_view": nearest["view"]})


@scenario(10_000)
def series(s):
    """a time series with so many samples, and a hundred with a hundredth each; the floor keeps streams"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.kinds.update(time=lambda _, count: [str(1000 * n + 1) for n in range(count)], since=below(1000 * s.size - 2000))
    s.fill("TS.ADD heat <time> <price>", "XADD heat <time>-0 v <price>")
    yield s.memory("a stream")
    s.fill("TS.CREATE host:<n> LABELS metric load", "DBSIZE", count=100)
    s.fill(repeat("TS.ADD host:# <time> <price>;", 100), repeat("XADD host:# <time>-0 v <price>;", 100), count=s.size // 100)
    samples = lambda reply: [(at, float(value)) for at, value in reply]
    entries = lambda reply: [(int(name[:-2]), float(fields[1])) for name, fields in reply]
    peaks = lambda reply: sorted({at // 100_000 * 100_000: value for at, value in sorted(entries(reply), key=lambda e: e[1])}.items())
    yield s.row("add", "TS.ADD new:<digit> <time> <price>", "XADD new:<digit> <time>-0 v <price>", before="DEL " + repeat("new:#", 10),
                view=int, their_view=lambda name: int(name[:-2]))
    yield s.row("get", "TS.GET host:<digit>", "XREVRANGE host:<digit> + - COUNT 1", view=lambda reply: samples([reply]), their_view=entries)
    yield s.row("range", "TS.RANGE heat <since> + COUNT 100", "XRANGE heat <since> + COUNT 100", count=50, view=samples, their_view=entries)
    yield s.scan("aggregate", "TS.RANGE heat - + AGGREGATION max 100000", "XRANGE heat - +", view=samples, their_view=peaks)
    yield s.scan("mrange-groupby", "TS.MRANGE - + FILTER metric=load GROUPBY metric REDUCE max", repeat("XRANGE host:# - +;", 100),
                 view=lambda reply: samples(reply[0][2]), their_view=entries)


@scenario(10_000, patience=0.7)
def sketches(s):
    """filters and sketches of so many items; the floor keeps exact structures"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill(f"BF.RESERVE seen 0.01 {s.size}; CF.RESERVE open {2 * s.size}; CMS.INITBYDIM counts 100000 5; TOPK.RESERVE top 50;"
           "TDIGEST.CREATE times; TDIGEST.CREATE new-times", "DBSIZE", count=1)
    s.fill("BF.ADD seen user:<n>; CF.ADD open user:<n>; TDIGEST.ADD times <price>", "SADD seen user:<n>; SADD open user:<n>; ZADD times <price> <n>")
    yield s.row("bf-add", "BF.ADD seen user:<i>", "SADD seen user:<i>")
    yield s.row("bf-exists", "BF.EXISTS seen user:<i><digit>", "SISMEMBER seen user:<i><digit>", tolerance=0.03)
    yield s.row("cf-add-del", "CF.ADD open new:<i>; CF.DEL open new:<i>", "SADD open new:<i>; SREM open new:<i>")
    yield s.row("cms-incrby", "CMS.INCRBY counts <word> 1", "HINCRBY counts <word> 1", view=lambda reply: reply[0], their_view=int, tolerance=0.03)
    yield s.row("topk-add", "TOPK.ADD top <word>", "ZINCRBY top 1 <word>", view=accepted)
    yield s.row("tdigest-add", "TDIGEST.ADD new-times <price>", "ZADD new-times <price> <n>", view=accepted)
    rank = s.size * 95 // 100
    yield s.row("tdigest-quantile", "TDIGEST.QUANTILE times 0.95", f"ZRANGE times {rank} {rank} WITHSCORES", view=lambda reply: float(reply[-1]) // 100)


@scenario(5000, patience=1.5)
def stores(s):
    """JSON texts of 1 KB in stores: a plain one, a compressed one, and one with all but 1 MB on disk"""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.kinds["order"] = pooled(order, 1000)
    database, fill = sqlite(s, "(key TEXT PRIMARY KEY, value TEXT)"), s.operations("SET page:<n> <order>", s.size)
    s.send(s.theirs, fill)
    with database:
        database.executemany("INSERT INTO t VALUES (?, ?)", zip(s.texts("page:<n>", s.size), s.column("order", s.size)))
    count = 2000
    keys = s.texts("page:<i>", count)
    for name, options in (("plain", "MAXMEMORY 1gb"), ("lz4", "MAXMEMORY 1gb COMPRESSION lz4"),
                          ("disk", "MAXMEMORY 1mb ENGINE disk MAXDISK 10gb")):
        select = f"SELECT {s.ours.call('STORE.CREATE', name, *options.split())}"
        s.callback(s.ours.call, "STORE.DROP", name)
        s.send(s.ours, fill, select)
        get = s.row(f"{name}-get", "GET page:<i>", count=count, before=select, their_before="SELECT 0", depth=16)
        put = s.row(f"{name}-set", "SET copy:<i> <order>", count=count, before=select, their_before="SELECT 0", depth=16)
        if name == "lz4":
            get.theirs, put.theirs = (row.theirs.floor("uncompressed") for row in (get, put))
        if name == "disk":
            get.theirs = in_sqlite(database, "SELECT value FROM t WHERE key = ?", [(key,) for key in keys], 16).view(lambda rows: rows[0][0].encode())
            put.theirs = in_sqlite(database, "REPLACE INTO t VALUES (?, ?)", list(zip(s.texts("copy:<i>", count), s.column("order", count))),
                                   16).view(lambda _: "OK")
        yield from (get, put)


# ---- tables and SQL

SALES = "id bigint, customer int, city text, quantity int, price numeric(12,2), sold timestamp, note text"


def sales_csv(s):
    s.kinds["customer"] = below(s.size // 10 + 1)
    s.kinds["time"] = pooled(lambda draw: time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(draw.randrange(17 * 10**8, 18 * 10**8))), 20_000)
    return "".join(s.texts("<n>,<customer>,<city>,<digit>,<price>,<time>,<word> <word2>\n", s.size)).encode()


def psql(server, *statements):
    return ["psql", "-XAtq", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", server.postgres_port, "-U", "postgres",
            *(word for statement in statements for word in ("-c", statement)), "postgres"]


@scenario(50_000, patience=1.5, tools=["psql"])
def sql(s):
    """TABLE.SQL on a table with so many rows, on all cores"""
    ours, file = s.rig.second, s.rig.folder / "sales.csv"
    s.callback(ours.call, "FLUSHALL", "SYNC")
    file.write_bytes(sales_csv(s))
    output(*psql(ours, f"CREATE TABLE sales ({SALES})", f"\\copy sales FROM {file} CSV"))
    s.rig.java("duckdb", f"CREATE OR REPLACE TABLE sales ({SALES}); COPY sales FROM '{file}' (HEADER false)")
    customers = "CREATE OR REPLACE TABLE customers AS SELECT customer, min(city) AS home FROM sales GROUP BY customer"
    ours.call("TABLE.SQL", 2, "customers", "sales", customers)
    s.rig.java("duckdb", customers)
    for name, query in {
        "filter": "SELECT count(*), sum(price * quantity) FROM sales WHERE quantity > 6 AND sold < TIMESTAMP '2025-06-01 00:00:00'",
        "group": "SELECT city, count(*), sum(price) FROM sales GROUP BY city ORDER BY city",
        "many-groups": "SELECT customer, sum(price) AS spent FROM sales GROUP BY customer ORDER BY spent DESC, customer LIMIT 10",
        "join": "SELECT home, sum(quantity) FROM sales JOIN customers USING (customer) GROUP BY home ORDER BY home",
        "top-ten": "SELECT id, note FROM sales ORDER BY price DESC, id LIMIT 10",
        "distinct": "SELECT count(DISTINCT note) FROM sales",
        "text": "SELECT count(*), sum(length(replace(upper(note), 'B', ''))) FROM sales WHERE note LIKE '%k%'",
        "by-month": "SELECT date_trunc('month', sold) AS m, max(price) FROM sales GROUP BY m ORDER BY m",
        "window": "SELECT sum(id) FROM (SELECT id, rank() OVER (PARTITION BY customer ORDER BY price) AS r FROM sales) AS t WHERE r = 1",
    }.items():
        task = Task(ours.label, lambda query=query: ours.call("TABLE.SQL", 2, "sales", "customers", query), ours.pids,
                    read=lambda reply: cells(reply[2:]))
        duck = dataclasses.replace(s.rig.in_java("DuckDB", 1, "duckdb", query), read=lambda found: [c.removesuffix(".0") for c in found])
        yield Row(name, task, duck, "wall", is_linear=True)


@scenario(20_000, patience=2.5, tools=["psql"])
def postgres(s):
    """the PostgreSQL port, and a table with so many rows and a primary key"""
    servers, data = (s.rig.second, s.rig.postgres), sales_csv(s)
    for server, kind in zip(servers, ("", "UNLOGGED")):
        output(*psql(server, f"CREATE {kind} TABLE sales ({SALES}, PRIMARY KEY (id))", "COPY sales FROM STDIN CSV",
                     f"CREATE {kind} TABLE inbox ({SALES})", *["VACUUM ANALYZE"] * bool(kind)), stdin=data)
        s.callback(output, *psql(server, "DROP TABLE sales", "DROP TABLE inbox"))
    sessions = [s.enter_context(contextlib.closing(Session(server))) for server in servers]
    both = lambda name, task, *more, **options: Row(name, *map(task, sessions), *more, **options)
    lookup, ids = "SELECT city, price FROM sales WHERE id = $1", s.column("i", 200)
    yield both("select-prepared", lambda c: c.prepared(lookup, ids))
    yield both("update-prepared", lambda c: c.prepared("UPDATE sales SET quantity = quantity + 1 WHERE id = $1", ids[:40]))
    yield both("insert-delete", lambda c: c.statements(["INSERT INTO sales VALUES (-1, 1, 'Rome', 1, 2.50, NULL, '')", "DELETE FROM sales WHERE id = -1"] * 20))

    def unprepared(session):  # as from a driver that puts the values into the text, each statement is new
        numbers = iter(range(10**9))
        return Task(session.label, lambda: [session.query(f"SELECT city, price FROM sales WHERE id = {next(numbers)}") for _ in range(10)], session.pids, 10)

    yield both("select-literal", unprepared)
    yield both("fetch", lambda c: c.statements(["SELECT * FROM sales"]), is_linear=True)
    yield both("copy-out", lambda c: c.statements(["COPY sales TO STDOUT CSV"]), is_linear=True)
    run = lambda server, *statements, **options: dataclasses.replace(program(server.label, *psql(server, *statements), **options), pids=server.pids or ())
    yield Row("psql-fetch", *(run(server, "SELECT * FROM sales").view(lambda out: sorted(out.splitlines())) for server in servers), "wall", True)
    yield Row("psql-copy-in", *(run(server, "TRUNCATE inbox", "COPY inbox FROM STDIN CSV", "SELECT count(*) FROM inbox", stdin=data)
                                for server in servers), "wall", True)
    yield Row("connect", *(Task(server.label, lambda server=server: first_query(server)) for server in servers), "wall")


def first_query(server):
    with contextlib.closing(Session(server)) as session:
        return session.query("SELECT 1 + 1")


@scenario(20_000, patience=2)
def views(s):
    """SQL on so many live hashes; the floor only reads their fields"""
    s.use(s.rig.second, s.rig.valkey)
    s.fill("HSET cart:<n> owner <word> city <city> items <digit> total <price>; SADD ids <n>")
    s.ours.call("TABLE.SQL", 0, "CREATE OR REPLACE VIEW carts AS SELECT * FROM hashes('cart:*')")
    query = lambda statement: "TABLE.SQL 0 " + shlex.quote(statement)

    def sums(reply):
        totals = collections.Counter()
        for city, items in zip(reply[::2], reply[1::2]):
            totals[city] += int(items)
        return cells([list(each) for each in sorted(totals.items())])

    yield s.scan("group", query("SELECT city, sum(items) FROM carts GROUP BY city ORDER BY city"), "SORT ids BY nosort GET cart:*->city GET cart:*->items",
                 view=lambda reply: cells(reply[2:]), their_view=sums)
    yield s.scan("top-ten", query("SELECT total, owner FROM carts ORDER BY total DESC LIMIT 10"),
                 "SORT ids BY cart:*->total DESC LIMIT 0 10 GET cart:*->total GET cart:*->owner",
                 view=lambda reply: list(map(float, cells(reply[2:])[::2])), their_view=lambda reply: list(map(float, reply[::2])))


# ---- HTTP, events, and the embedded API


@scenario(patience=3, tools=["webdis"])
def web(s):
    """commands over HTTP"""
    s.use(s.rig.second, s.rig.valkey)
    s.fill("SET user:<n> <value>", count=1000)
    s.fill("SET page:<n> <hundredkb>", count=40)
    result = lambda lines: cells(list(lines[0].values()))[-1]
    for name, ours, theirs, count in (("get", "GET /get/user:<n>", "GET /GET/user:<n>", 1000),
                                      ("set", 'POST / ["SET","seen:<n>","<value>"]', "POST / SET/seen:<n>/<value>", 1000),
                                      ("get-100kb", "GET /get/page:<n>", "GET /GET/page:<n>", 40),
                                      ("set-100kb", "POST /set/copy:<n> <hundredkb>", "PUT /SET/copy:<n> <hundredkb>", 40)):
        yield Row(name, http(s.ours, s.texts(ours, count)).view(result), http(s.rig.webdis, s.texts(theirs, count)).view(result))


@scenario(50, patience=2, tools=["webdis"])
def events(s):
    """so many event streams of 100 events, which are synced every second; the peer keeps streams, with an AOF"""
    s.use(s.rig.second, s.rig.valkey)
    with_log(s, [s.theirs])
    rig, data, p = s.rig, s.column("value", 1)[0], f"size{s.size}-"  # events outlive FLUSHALL
    rig.java("open-events", rig.folder / "events", f"grpc://127.0.0.1:{s.ours.http_port}")
    for _ in range(20):
        s.fill(f"EVENT.APPEND {p}old:<n> <value> " + repeat("EVENT <value#>", 4), f"XADD {p}old:<n> 0-* data <value>;" + repeat(f"XADD {p}old:<n> 0-* data <value#>;", 4))
    version, their_version = lambda reply: reply[1], lambda name: int(name[2:]) - 1
    xadd = lambda stream: f"XADD {p}{stream}:<n> 0-* type placed data <value>"
    for name, options in (("append", {}), ("append-single", {"client": single})):
        yield s.row(name, f"EVENT.APPEND {p}{name}:<n> <value> TYPE placed", xadd(name), count=1000, view=version, their_view=their_version, **options)
    read = s.row("read", f"EVENT.READ {p}old:<n>", f"XRANGE {p}old:<n> - +", count=50, depth=1,
                 view=lambda reply: [pairs(event)[b"data"] for event in reply], their_view=lambda reply: [fields[1] for _, fields in reply])
    yield read
    webdis = lambda stream: http(rig.webdis, s.texts(f"POST / XADD/{p}{stream}:<n>/0-*/type/placed/data/<value>", 500)).view(lambda r: their_version(r[0]["XADD"]))
    yield Row("http-append", http(s.ours, s.texts(f'POST /streams/{p}http:<n> {{"eventType":"placed","json":"<value>"}}', 500)).view(lambda r: r[0]["version"]),
              webdis("http"))
    yield Row("http-read", http(s.ours, s.texts(f"GET /streams/{p}old:<n>", 50), 1).view(lambda r: [base64.b64decode(e["data"]) for e in r]), read.theirs)
    yield Row("grpc-append", rig.in_java("", 500, "grpc-append", 500, p + "grpc:", data, server=s.ours).view(int), webdis("grpc").total(int))
    yield Row("grpc-read", rig.in_java("", 50, "grpc-read", 50, p + "old:", server=s.ours).view(int), read.theirs.total(lambda r: len(b"".join(r))))

    s.fill(f"EVENT.APPEND {p}jobs <value>", f"XADD {p}jobs 0-* data <value>", count=2000)
    s.fill(f"EVENT.GROUP CREATE {p}workers STREAM {p}jobs", f"XGROUP CREATE {p}jobs g 0", count=1)

    def worker(server, rewind, take, ack, events, count):
        def run():
            server.call(*rewind.split())
            return [server.call(*ack.split(), *(event[0] for event in events(server.call(*take.split())))) for _ in range(20)]
        return Task(server.label, run, server.pids, 20 * count).total(int)

    for count in (1, 100):
        yield Row(f"group-read-ack-{count}",
                  worker(s.ours, f"EVENT.GROUP SETID {p}workers 0", f"EVENT.READGROUP {p}workers a COUNT {count}", f"EVENT.ACK {p}workers a", list, count),
                  worker(s.theirs, f"XGROUP SETID {p}jobs g 0", f"XREADGROUP GROUP g a COUNT {count} STREAMS {p}jobs >", f"XACK {p}jobs g",
                         lambda reply: reply[0][1], count).floor("XREADGROUP, XACK"))

    database = sqlite(s, "(stream TEXT, version INT, data TEXT, PRIMARY KEY (stream, version))")
    insert = lambda stream, count: in_sqlite(database, "INSERT INTO t SELECT :s, coalesce(max(version) + 1, 0), :d FROM t WHERE stream = :s RETURNING version",
                                             [{"s": f"{stream}{n}", "d": data} for n in range(count)], 50)
    for _ in range(100):
        rig.java("embedded-append", 50, p + "old:", data)
        insert("old:", 50).run()
    yield Row("embedded-append", rig.in_java("", 1000, "embedded-append", 1000, p + "new:", data).view(int), insert("new:", 1000).total(lambda rows: rows[0][0]))
    yield Row("embedded-read", rig.in_java("", 50, "embedded-read", 50, p + "old:").view(int),
              in_sqlite(database, "SELECT data FROM t WHERE stream = ?", [(f"old:{n}",) for n in range(50)], 50).total(lambda rows: len("".join(cells(list(map(list, rows)))))))


@scenario(30_000, patience=1.5)
def embedded(s):
    """so many keys in a server within the application's JVM"""
    rig, value, count = s.rig, "v" * 64, 20_000
    rig.java("fill", s.size, value)
    for name in ("get", "set"):
        yield Row(f"store-{name}", rig.in_java("", count, f"store-{name}", count, s.seed), rig.in_java("Caffeine", count, f"caffeine-{name}", count, s.seed))
    s.callback(rig.valkey.call, "FLUSHALL")
    s.send(rig.valkey, s.operations(f"SET user:<n> {value}", s.size))
    yield Row("client-get", rig.in_java("", 1000, "client-get", 1000, s.seed).view(int),
              single(rig.valkey, s.operations("GET user:<i>", 1000), 1).total(len).floor("without its client's time"))


# ---- persistence, tools, replication, clusters and starts


def mixed(s):
    """Strings, and a hash and a sorted set for every tenth of them."""
    s.use(s.rig.hydrion, s.rig.valkey)
    s.fill("SET user:<n> <value>")
    s.fill(f"HSET h:<n> {repeat('field# <word#>', 5)}; ZADD z:<n> {repeat('<price#> <word#>', 5)}", count=s.size // 10)


def key_count(server):
    return lambda: [server.call("DBSIZE")]


@scenario()
def log(s):
    """writes with an AOF that is synced every second"""
    s.use(s.rig.hydrion, s.rig.valkey)
    with_log(s, s.pair)
    yield s.row("set", "SET user:<number> <value>", count=10_000)
    yield s.row("set-single", "SET seen:<number> <value>", count=1000, client=single)
    yield s.row("set-100kb", "SET page:<n> <hundredkb>", count=50, client=single, clients=10)


def full_sync(primary, replica):
    @contextlib.contextmanager
    def fresh():
        def run():
            replica.call("REPLICAOF", "127.0.0.1", primary.port)
            await_true(lambda: replica.info("replication")["master_link_status"] == "up", 0.005)
            return key_count(replica)()
        yield run
        replica.call("REPLICAOF", "NO", "ONE")
        replica.call("FLUSHALL", "SYNC")
    return Task(primary.label, fresh=fresh, pids=primary.pids + replica.pids)


@scenario(20_000, patience=2)
def snapshots(s):
    """so many strings, and a fifth as many small collections"""
    mixed(s)
    yield Row("save", *(Task(server.label, lambda server=server: [server.call("SAVE")], server.pids) for server in s.pair), "wall", True)
    yield Row("full-sync", *map(full_sync, s.pair, s.rig.targets), "wall", True)


def starting(s, make, **options):
    @contextlib.contextmanager
    def fresh():
        with contextlib.ExitStack() as stack:
            yield lambda: key_count(stack.enter_context(s.rig.start(make, is_cold=True, **options)))()
    return Task(make.title(), fresh=fresh)


@scenario(10_000, patience=0, tools=["redis-cli", "valkey-cli", "valkey-check-rdb"])
def tools(s):
    """the command-line tools and a restart, with the same data"""
    mixed(s)
    (target, their_target), launcher = s.rig.targets, s.rig.launcher
    commands = b"".join(command for command, in s.operations("SET user:<n> <value>", s.size))
    for name, args, view, stdin in (("cli-get", ["GET", "user:1"], bytes.strip, b""), ("cli-pipe", ["--pipe"], lambda out: out.splitlines()[-1], commands),
                                    ("cli-scan", ["--scan", "--count", 100], lambda out: set(out.split()), b"")):
        yield Row(name, program("", *launcher, "cli", "-p", s.ours.port, *args, stdin=stdin).view(view),
                  program("redis-cli", "redis-cli", "-p", s.theirs.port, *args, stdin=stdin).view(view), "wall", name != "cli-get")
    ours, theirs, backup = (tempfile.mkdtemp(dir=s.rig.folder) for _ in range(3))
    for server, folder in zip(s.pair, (ours, theirs)):
        server.call("SAVE")
        shutil.copy(f"{server.dir}/dump.rdb", folder)
    yield Row("restart", starting(s, "hydrion", directory=ours), starting(s, "valkey", directory=theirs), "wall", True)
    yield Row("check-rdb", program("", *launcher, "check-rdb", f"{ours}/dump.rdb").view(accepted),
              program("valkey-check-rdb", "valkey-check-rdb", f"{theirs}/dump.rdb").view(accepted), "wall", True)
    back_up = program("", *launcher, "backup", "-p", s.ours.port, backup)
    yield Row("backup", back_up.view(accepted),
              program("valkey-cli --rdb", "valkey-cli", "-p", s.theirs.port, "--rdb", f"{theirs}/copy.rdb").view(accepted), "wall", True)

    def into_target(*line):
        @contextlib.contextmanager
        def fresh():
            if not os.listdir(backup):  # its row was not selected
                back_up.run()
            yield program("", *launcher, *line, "-p", target.port, stdin=b"\n").then(key_count(target)).run
            target.call("FLUSHALL", "SYNC")
        return Task("", fresh=fresh)

    floor = full_sync(s.theirs, their_target).floor("a full sync")
    yield Row("restore", into_target("restore", backup), floor, "wall", True)
    yield Row("import", into_target("import", "--from", f"127.0.0.1:{s.ours.port}"), floor, "wall", True)


@scenario(patience=2)
def replication(s):
    """writes until a replica has them; the CPU time is that of both servers"""
    s.use(s.rig.hydrion, s.rig.valkey)
    for primary, replica in zip(s.pair, s.rig.targets):
        replica.call("REPLICAOF", "127.0.0.1", primary.port)
        s.callback(replica.call, "REPLICAOF", "NO", "ONE")
        await_true(lambda: replica.info("replication")["master_link_status"] == "up")
    for row in (s.row("set", "SET user:<number> <value>", count=10_000), s.row("set-single", "SET seen:<number> <value>", count=1000, client=single)):
        def replicated(task, primary, replica):
            wait = lambda: [primary.call("INCR", "passes"), primary.call("WAIT", 1, 0), replica.call("DBSIZE")]
            return dataclasses.replace(task.then(wait), pids=primary.pids + replica.pids)
        yield Row(row.name, *map(replicated, (row.ours, row.theirs), s.pair, s.rig.targets))


@scenario(patience=4, tools=["nutcracker"])
def proxy(s):
    """the proxy port of a cluster of two primaries; the CPU time is that of all processes"""
    s.pair = s.rig.cluster(s), s.rig.twemproxy
    s.fill("SET user:<n> <value>", count=3000)
    yield s.row("get", "GET user:<n>")
    yield s.row("set", "SET user:<n> <value>")
    yield s.row("get-single", "GET user:<n>", count=1000, client=single)


@scenario(patience=0)
def start(s):
    """a server that has just been started"""
    def on_new(make, task):
        @contextlib.contextmanager
        def fresh():
            with s.rig.start(make, is_cold=True) as server:
                yield task(server).run
        return Task(make.title(), fresh=fresh)

    yield Row("first-reply", starting(s, "hydrion"), starting(s, "valkey"), "wall")
    commands = s.operations("SET user:<number> <value>", 10_000)
    yield Row("10000-single-sets", *(on_new(make, lambda server: single(server, commands)) for make in ("hydrion", "valkey")), "wall")
    query = "SELECT sum(x) FROM (VALUES (1), (2)) AS t (x)"

    def their_query():
        with contextlib.closing(Session(s.rig.postgres)) as session:
            return [session.query(query)[0][6:].decode()]

    yield Row("first-sql", on_new("hydrion", lambda server: Task("", lambda: cells(server.call("TABLE.SQL", 0, query)[2:]))),
              Task(s.rig.postgres.label, their_query).floor("a new session"), "wall")


# ---- what benchmarks/tables measures and checks


def printed_table(*arguments):
    out = subprocess.run([ROOT / "benchmarks" / "tables", *arguments], stdout=subprocess.PIPE, text=True, check=True).stdout
    head, _, *lines = ([cell.strip(" `") for cell in line.split("|")[1:-1]] for line in out.splitlines() if line.startswith("|"))
    return [dict(zip(head, line)) for line in lines]


@scenario()
def tpch(_):
    """TPC-H at scale 0.3 through a server, on all cores"""
    for line in printed_table("--tpch", "0.3"):
        if name := f"q{line['query']}" if line["query"].isdigit() else {"geometric mean": "mean"}.get(line["query"]):
            yield Figure(name, *(float(line[side].replace(",", "")) / 1000 for side in ("CPU", "DuckDB")), "DuckDB", "wall")


@scenario()
def load(_):
    """Parquet and CSV files of two million rows, on all cores"""
    seconds = {(line["file"].lower(), line["loaded by"]): float(line["seconds"]) for line in printed_table("--load", "2000000", "3")}
    for (file, by), taken in seconds.items():
        if by != "DuckDB":
            yield Figure(f"{file}-{'command' if by == 'TABLE.LOAD' else 'tool'}", taken, seconds[file, "DuckDB"], "DuckDB", "wall")
