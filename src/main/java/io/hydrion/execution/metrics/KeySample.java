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

  private final int ratio;

  /** The keys, each with its database in front. */
  private final HeavyHitters keys = new HeavyHitters();

  /**
   * @param ratio one in this many commands is counted, so that the others need no lock
   */
  public KeySample(int ratio) {
    this.ratio = ratio;
  }

  /** Counts a command that has run. */
  public void ran(CommandSpec command, Arguments arguments, int database, long elapsedNanos) {
    if (ThreadLocalRandom.current().nextInt(ratio) != 0) {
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
            add(key, elapsedNanos / count[0]);
          }
        });
  }

  private synchronized void add(byte[] key, long nanos) {
    keys.add(key, 0, key.length, ratio, ratio * nanos);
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
