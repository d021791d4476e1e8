package io.hydrion.persistence.log;

import io.hydrion.util.PaddedLong;
import java.util.concurrent.atomic.AtomicReferenceArray;
import org.jspecify.annotations.Nullable;

/**
 * A lock-free queue of small records on their way into the {@link Journal}. A writer first copies
 * its record into its own {@link StagingBuffer}, and then publishes it with one atomic operation,
 * which decides the order. So nobody ever waits for a writer that has been descheduled. Any thread
 * may add; one at a time may {@link #drain}. The writers' buffers bound the queue's length.
 */
final class StagingQueue {
  /*
   * Writers push onto a Treiber stack. The draining thread takes the whole stack, and reverses it.
   *
   * In a shared ring buffer, a writer that is descheduled between reserving its range and filling
   * it would stop all others. With only a buffer for each thread, a write could be logged before
   * one that its client had read.
   */

  /** For a longer record, the extra copy would cost more than taking the journal's lock. */
  static final int RECORD_MAX = 1024;

  private static final int JOINED_MAX = 4 * RECORD_MAX;

  /** The stack's top is in the middle of an array, so that it has a cache line to itself. */
  private static final int TOP = 16;

  /**
   * A scratch buffer for concatenating records. It is thread-local so that it stays in one core's
   * cache.
   */
  private static final ThreadLocal<byte[]> JOINED =
      ThreadLocal.withInitial(() -> new byte[Journal.HEAD + JOINED_MAX + Journal.TAIL]);

  /** Receives the drained records. */
  interface Sink {
    /**
     * Receives one MULTI/EXEC group, or a run of single-command records with the same database and
     * destinations.
     *
     * @param a holds the commands starting at {@link Journal#HEAD}, followed by {@link
     *     Journal#TAIL} free bytes
     */
    void take(byte[] a, int len, int records, boolean isGroup, int database, int targets);
  }

  private static final class Node {
    final byte[] bytes;
    final int offset;
    final int length;
    final int database;
    final byte targets;
    final boolean isGroup;

    /** The previous record while this one is on the stack, and the following one afterwards. */
    @Nullable Node link;

    Node(byte[] bytes, int offset, int length, boolean isGroup, int database, int targets) {
      this.bytes = bytes;
      this.offset = offset;
      this.length = length;
      this.isGroup = isGroup;
      this.database = database;
      this.targets = (byte) targets;
    }

    boolean canJoin(Node other) {
      return !isGroup && !other.isGroup && database == other.database && targets == other.targets;
    }
  }

  private final AtomicReferenceArray<@Nullable Node> stack = new AtomicReferenceArray<>(2 * TOP);

  /** 1 while records have left the stack, but have not all reached the sink; otherwise 0. */
  private final PaddedLong draining = new PaddedLong();

  /** The oldest record that an exception of the sink has left undelivered. */
  private @Nullable Node leftOver;

  /** Whether all records that were added before this call have reached the sink. */
  boolean isDrained() {
    return stack.get(TOP) == null && draining.get() == 0;
  }

  /** Adds a record, whose bytes must not change until it has been drained. */
  void add(byte[] bytes, int offset, int length, boolean isGroup, int database, int targets) {
    Node node = new Node(bytes, offset, length, isGroup, database, targets);
    Node found = stack.get(TOP);
    Node expected;
    do {
      expected = found;
      node.link = expected;
      found = stack.compareAndExchange(TOP, expected, node);
    } while (found != expected);
  }

  /** Passes on all records that were added before this call, in order. */
  void drain(Sink sink) {
    if (isDrained()) {
      return;
    }
    draining.setRelease(1);
    deliver(leftOver, sink);
    Node oldest = null;
    for (Node node = stack.getAndSet(TOP, null), previous; node != null; node = previous) {
      previous = node.link;
      node.link = oldest;
      oldest = node;
    }
    deliver(oldest, sink);
    draining.setRelease(0);
  }

  private void deliver(@Nullable Node oldest, Sink sink) {
    Node node = oldest;
    try {
      while (node != null) {
        byte[] joined = JOINED.get();
        Node first = node;
        int length = 0;
        int records = 0;
        do {
          System.arraycopy(node.bytes, node.offset, joined, Journal.HEAD + length, node.length);
          length += node.length;
          records++;
          node = node.link;
        } while (node != null && first.canJoin(node) && length + node.length <= JOINED_MAX);
        sink.take(joined, length, records, first.isGroup, first.database, first.targets);
      }
    } finally {
      if (leftOver != node) { // a store would invalidate a cache line that all writers read
        leftOver = node;
      }
    }
  }
}
