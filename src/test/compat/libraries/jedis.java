// Tests Jedis with scripts (binary keys, pipelines, transactions, read-only) and with FUNCTION DUMP
// and RESTORE.
import java.util.List;
import redis.clients.jedis.RedisClient;
import redis.clients.jedis.exceptions.JedisDataException;

void main(String[] address) {
  var redis = RedisClient.create(address[0], Integer.parseInt(address[1]));
  var add = "return redis.call('INCRBY', KEYS[1], ARGV[1])";

  show("eval", redis.eval(add, List.of("n"), List.of("5")));
  var sha = redis.scriptLoad(add);
  show("evalsha", redis.evalsha(sha, 1, "n", "2"));
  byte[] key = {0, -1, 13, 10};
  show("binary", Arrays.equals(key, (byte[]) redis.eval("return KEYS[1]".getBytes(), 1, key)));
  show("table", redis.eval("return {1, {2, 'three'}, false, 4}"));
  try (var pipeline = redis.pipelined()) {
    var first = pipeline.evalsha(sha, 1, "p", "1");
    var second = pipeline.evalsha(sha, 1, "p", "1");
    pipeline.sync();
    show("pipeline", first.get() + " " + second.get());
  }
  try (var transaction = redis.multi()) {
    transaction.set("t", "1");
    transaction.evalsha(sha, 1, "t", "1");
    transaction.get("t");
    show("transaction", transaction.exec());
  }
  var get = "return redis.call('GET', KEYS[1])";
  show("read only", redis.evalReadonly(get, List.of("t"), List.of()));
  try {
    redis.evalsha("0".repeat(40));
  } catch (JedisDataException e) {
    show("unknown", e.getMessage());
  }

  redis.functionLoad(
      """
      #!lua name=jedis
      redis.register_function{
        function_name = 'twice',
        callback = function(keys, args) return args[1] * 2 end,
        flags = {'no-writes'}
      }
      """);
  var dump = redis.functionDump();
  redis.functionDelete("jedis");
  show("restored", redis.functionRestore(dump));
  show("fcall", redis.fcallReadonly("twice", List.of(), List.of("21")));
  show("list", redis.functionList().getFirst().getFunctions().getFirst().get("name"));
  redis.close();
}

void show(String name, Object value) {
  IO.println(name + "=" + value);
}
