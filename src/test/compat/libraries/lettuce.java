// Tests Lettuce with EVAL, EVALSHA and FCALL for each output type, read-only scripts, SCRIPT FLUSH
// and errors.
import io.lettuce.core.RedisClient;
import io.lettuce.core.RedisException;
import io.lettuce.core.ScriptOutputType;

void main(String[] address) {
  var client = RedisClient.create("redis://" + address[0] + ":" + address[1]);
  var redis = client.connect().sync();
  String[] keys = {"a", "b"};

  show("integer", redis.eval("return #KEYS + ARGV[1]", ScriptOutputType.INTEGER, keys, "3"));
  var set = "return redis.call('SET', KEYS[1], 1)";
  show("boolean", redis.eval(set, ScriptOutputType.BOOLEAN, keys));
  show("status", redis.eval(set, ScriptOutputType.STATUS, keys));
  var get = "return redis.call('GET', KEYS[1])";
  show("value", redis.eval(get, ScriptOutputType.VALUE, keys));
  show("multi", redis.eval("return {KEYS, ARGV, 7, false}", ScriptOutputType.MULTI, keys, "x"));
  show(
      "map",
      redis.eval(
          "redis.setresp(3) redis.call('HSET', KEYS[2], 'f', 'v') "
              + "return redis.call('HGETALL', KEYS[2])",
          ScriptOutputType.OBJECT,
          keys));
  show("double", redis.eval("return {double = 1.5}", ScriptOutputType.OBJECT, keys));
  show("read only", redis.evalReadOnly(get, ScriptOutputType.VALUE, keys));
  show("no write", error(() -> redis.evalReadOnly(set, ScriptOutputType.STATUS, keys)));

  var add = "return redis.call('INCRBY', KEYS[1], ARGV[1])";
  var sha = redis.scriptLoad(add);
  show("sha", sha.equals(redis.digest(add)));
  show("evalsha", redis.evalsha(sha, ScriptOutputType.INTEGER, keys, "5"));
  show("exists", redis.scriptExists(sha, "0".repeat(40)));
  redis.scriptFlush();
  show("flushed", error(() -> redis.evalsha(sha, ScriptOutputType.INTEGER, keys, "5")));
  show("syntax", error(() -> redis.eval("return +", ScriptOutputType.INTEGER)));

  show(
      "library",
      redis.functionLoad(
          """
          #!lua name=lettuce
          redis.register_function('add', function(keys, args)
            return redis.call('INCRBY', keys[1], args[1])
          end)
          """));
  show("fcall", redis.fcall("add", ScriptOutputType.INTEGER, keys, "5"));
  client.shutdown();
}

String error(Runnable command) {
  try {
    command.run();
    return "none";
  } catch (RedisException e) {
    return e.getMessage();
  }
}

void show(String name, Object value) {
  IO.println(name + "=" + value);
}
