package io.hydrion.store.policy;

import io.hydrion.config.value.MaxmemoryPolicy;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Stream;

/** Provides Hydrion's built-in eviction policies. */
public final class BuiltInPolicies implements EvictionPolicy.Provider {
  @Override
  public List<String> names() {
    return Stream.concat(
            Stream.of("fifo", "lfu", "lru", "session", "ttl"),
            Arrays.stream(MaxmemoryPolicy.values())
                .map(kind -> Bytes.lower(kind.name()).replace('_', '-')))
        .toList();
  }

  @Override
  public EvictionPolicy create(String name, EvictionPolicy.Parameters parameters) {
    return switch (name) {
      case EvictionPolicies.DEFAULT -> new AdaptivePolicy();
      case "fifo" -> new FifoPolicy();
      case "lfu", "lru" -> create("allkeys-" + name, parameters);
      case "session" -> new SessionPolicy(parameters);
      case "ttl" -> new ExpiryPolicy();
      default -> {
        var kind = MaxmemoryPolicy.valueOf(Bytes.upper(name).replace('-', '_'));
        yield kind.lfu()
            ? new RedisPolicy(
                kind, parameters.number("log-factor", 10), parameters.number("decay-time", 1))
            : new RedisPolicy(kind, 0, 0);
      }
    };
  }
}
