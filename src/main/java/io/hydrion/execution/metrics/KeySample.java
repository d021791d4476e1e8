package io.hydrion.execution.metrics;

import io.hydrion.protocol.spec.Arguments;
import io.hydrion.protocol.spec.CommandSpec;
import io.hydrion.util.Bytes;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;

/** Finds the keys that are used most often during a short time (INFO.SLOW). Thread-safe. */
public final class KeySample {
  /** A key with the estimated number of its commands, and its share of their time. */
  public record Key(int database, byte[] name, long calls, long nanos) {}

  /** The ratio doubles after this many counted keys, which bounds the cost on a busy server. */
  private static final int KEYS_PER_RATIO = 10_000;

  /** One in this many commands is counted, with this weight. The others take no lock. */
  private volatile long ratio = 1;

  private long counted;

  /** The keys, each with its database in front. */
  private final HeavyHitters keys = new HeavyHitters();

  /** Counts a command that has run. */
  public void ran(CommandSpec command, Arguments arguments, int database, long elapsedNanos) {
    long weight = ratio;
    if (ThreadLocalRandom.current().nextLong(weight) != 0) {
      return;
    }
    int[] count = {0};
    command.keys(arguments, (i, flags) -> count[0]++);
    command.keys(
        arguments,
        (i, flags) -> {
          int length = arguments.length(i);
          if (length <= HeavyHitters.KEY_BYTES_MAX) {
            byte[] key = new byte[Integer.BYTES + length];
            Bytes.putInt(key, 0, database);
            System.arraycopy(arguments.bytes(i), arguments.offset(i), key, Integer.BYTES, length);
            add(key, weight, elapsedNanos / count[0]);
          }
        });
  }

  private synchronized void add(byte[] key, long weight, long nanos) {
    keys.add(key, 0, key.length, weight, weight * nanos);
    // One command with very many keys raises the ratio only once.
    if (weight == ratio && ++counted % KEYS_PER_RATIO == 0) {
      ratio = 2 * weight;
    }
  }

  /** Returns all tracked keys, the most used first. */
  public synchronized List<Key> keys() {
    return keys.top(HeavyHitters.KEYS_MAX).stream()
        .map(
            each ->
                new Key(
                    Bytes.getInt(each.key(), 0),
                    Arrays.copyOfRange(each.key(), Integer.BYTES, each.key().length),
                    each.sum(),
                    each.cost()))
        .toList();
  }
}
