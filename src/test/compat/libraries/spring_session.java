// Tests Spring Session (indexing, renaming, expiry, events) and Redis templates (scripts,
// pipelines, transactions).
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.springframework.data.redis.connection.lettuce.LettuceConnectionFactory;
import org.springframework.data.redis.core.RedisOperations;
import org.springframework.data.redis.core.RedisTemplate;
import org.springframework.data.redis.core.SessionCallback;
import org.springframework.data.redis.core.StringRedisTemplate;
import org.springframework.data.redis.core.script.RedisScript;
import org.springframework.data.redis.serializer.RedisSerializer;
import org.springframework.session.FindByIndexNameSessionRepository;
import org.springframework.session.data.redis.RedisIndexedSessionRepository;

void main(String[] address) throws Exception {
  var factory = new LettuceConnectionFactory(address[0], Integer.parseInt(address[1]));
  factory.afterPropertiesSet();
  factory.start();
  var strings = new StringRedisTemplate(factory);

  var add = RedisScript.of("return redis.call('INCRBY', KEYS[1], ARGV[1])", Long.class);
  show(
      "script",
      strings.execute(add, List.of("n"), "5") + " " + strings.execute(add, List.of("n"), "6"));
  var all = RedisScript.of("return {KEYS[1], ARGV[1], ARGV[2]}", List.class);
  show("list", strings.execute(all, List.of("k"), "a", "b"));
  show(
      "pipeline",
      strings.executePipelined(
          new SessionCallback<Object>() {
            public <K, V> Object execute(RedisOperations<K, V> operations) {
              var values = ((StringRedisTemplate) operations).opsForValue();
              values.set("a", "1");
              values.increment("a");
              values.get("a");
              return null;
            }
          }));
  show(
      "transaction",
      strings.execute(
          new SessionCallback<List<Object>>() {
            public <K, V> List<Object> execute(RedisOperations<K, V> operations) {
              var redis = (StringRedisTemplate) operations;
              redis.watch("a");
              redis.multi();
              redis.opsForHash().putAll("h", Map.of("x", "1"));
              redis.opsForZSet().add("z", "m", 1.5);
              redis.opsForHash().entries("h");
              return redis.exec();
            }
          }));

  var template = new RedisTemplate<String, Object>();
  template.setKeySerializer(RedisSerializer.string());
  template.setHashKeySerializer(RedisSerializer.string());
  template.setConnectionFactory(factory);
  template.afterPropertiesSet();
  var sessions = new RedisIndexedSessionRepository(template);
  sessions.setDefaultMaxInactiveInterval(Duration.ofMinutes(5));
  sessions.afterPropertiesSet();
  var session = sessions.createSession();
  session.setAttribute("cart", "book");
  session.setAttribute(FindByIndexNameSessionRepository.PRINCIPAL_NAME_INDEX_NAME, "ann");
  sessions.save(session);
  var found = sessions.findById(session.getId());
  show("attribute", found.getAttribute("cart"));
  show("by name", sessions.findByPrincipalName("ann").containsKey(session.getId()));
  var old = found.getId();
  found.changeSessionId();
  sessions.save(found);
  show(
      "renamed",
      (sessions.findById(old) == null) + " " + (sessions.findById(found.getId()) != null));
  var kinds = new TreeMap<String, String>();
  var keys = RedisScript.of("return redis.call('KEYS', ARGV[1])", List.class);
  for (Object each : strings.execute(keys, List.of(), "spring:session:*")) {
    var key = (String) each;
    kinds.put(key.replaceAll("[0-9a-f]{8}-[-0-9a-f]+|\\d{13}", "*"), strings.type(key).code());
  }
  show("keys", kinds);
  sessions.deleteById(found.getId());
  show(
      "deleted",
      sessions.findById(found.getId()) == null && sessions.findByPrincipalName("ann").isEmpty());
  sessions.destroy();
  factory.destroy();
}

void show(String name, Object value) {
  IO.println(name + "=" + value);
}
