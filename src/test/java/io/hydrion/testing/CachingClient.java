package io.hydrion.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.Closeable;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/** A client with a cache that trusts the order of replies and invalidations on its connection. */
public final class CachingClient implements Closeable {
  /** A marker that represents the invalidation of all keys. */
  public static final String ALL = "*";

  /** A script that reads a key. Its loop makes the server run it off the connection's thread. */
  private static final String LONG_SCRIPT = "while true do return redis.call('get', KEYS[1]) end";

  public final TestSocket socket;
  public final Map<String, @Nullable Object> cache = new HashMap<>();
  private final List<Object> invalidated = new ArrayList<>();

  /** Connects, and sends CLIENT TRACKING ON with these options. */
  public CachingClient(int port, String options) throws IOException {
    socket = new TestSocket(port);
    call("HELLO 3");
    assertThat(call("CLIENT TRACKING ON " + options)).isEqualTo("OK");
  }

  public @Nullable Object call(String command) throws IOException {
    socket.send(command.split(" "));
    return reply();
  }

  /** The next reply, after applying the invalidations before it. */
  public @Nullable Object reply() throws IOException {
    while (true) {
      Object next = socket.read();
      if (!apply(next)) {
        return next;
      }
    }
  }

  private boolean apply(@Nullable Object message) {
    if (!(message instanceof List<?> push
        && push.size() == 2
        && "invalidate".equals(push.get(0)))) {
      return false;
    } else if (push.get(1) instanceof List<?> keys) {
      keys.forEach(cache::remove);
      invalidated.addAll(keys);
    } else {
      cache.clear();
      invalidated.add(ALL);
    }
    return true;
  }

  /**
   * Returns the keys invalidated since the last call. Sends a PING first, to receive all pending
   * invalidations.
   */
  public List<Object> takeInvalidated() throws IOException {
    assertThat(call("PING")).isEqualTo("PONG");
    return take();
  }

  /**
   * Waits, without sending a command, until the given key is invalidated. Returns all keys
   * invalidated since the last call.
   */
  public List<Object> awaitInvalidation(String key) throws IOException {
    while (!invalidated.contains(key)) {
      Object next = socket.read();
      assertThat(apply(next)).as("an invalidation: %s", next).isTrue();
    }
    return take();
  }

  private List<Object> take() {
    List<Object> taken = List.copyOf(invalidated);
    invalidated.clear();
    return taken;
  }

  /** Reads all uncached keys in one pipeline, using randomly chosen read commands. */
  public void fill(List<String> keys, Random random) throws IOException {
    List<String> missing = keys.stream().filter(key -> !cache.containsKey(key)).toList();
    List<String[]> commands = new ArrayList<>();
    // A write makes the later replies wait for the append log.
    commands.add(new String[] {"INCR", "held"});
    for (String key : missing) {
      commands.add(
          switch (random.nextInt(4)) {
            case 0 -> new String[] {"EVAL", LONG_SCRIPT, "1", key};
            case 1 -> new String[] {"MGET", key, "other"};
            default -> new String[] {"GET", key};
          });
    }
    socket.send(commands.toArray(String[][]::new));
    reply();
    for (String key : missing) {
      Object value = reply();
      if (!String.valueOf(value).startsWith("-")) {
        cache.put(key, value instanceof List<?> values ? values.getFirst() : value);
      }
    }
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
