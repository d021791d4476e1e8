package io.hydrion.execution;

import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.execution.session.PubSub;
import io.hydrion.memory.Heap;
import io.hydrion.memory.WorkMemory;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What to do about changes once the locks of their keys are released: events and messages to
 * publish, and ready keys that blocked clients wait for. Belongs to a worker.
 */
public final class PostCommandTasks {
  /** Something to be published. */
  sealed interface Notice {}

  /**
   * A keyspace event.
   *
   * @param fields the names of the hash fields that it is about; empty when nobody asks for them
   */
  record Event(int eventClass, String name, int database, byte[] key, List<byte[]> fields)
      implements Notice {}

  /** Something that is to follow the command's reply. */
  record AfterReplyTask(Runnable task) implements Notice {}

  /** A message that was published under locks, in a pooled array. */
  record Message(PubSub.Kind kind, byte[] channel, ByteBuffer payload) implements Notice {}

  /** About what a notice takes besides its texts. */
  private static final int NOTICE_BYTES = 80;

  private final WorkMemory work;
  private final List<Notice> notices = new ArrayList<>();
  private final Deque<DatabaseKey> ready = new ArrayDeque<>();

  private long bytes;
  private boolean hasDropped;

  public PostCommandTasks(WorkMemory work) {
    this.work = work;
  }

  void add(Notice notice) {
    notices.add(notice);
    bytes +=
        NOTICE_BYTES
            + switch (notice) {
              case Event event -> event.key.length + length(event.fields);
              case Message message -> (long) message.channel.length + message.payload.capacity();
              case AfterReplyTask unused -> 0;
            };
  }

  static long length(List<byte[]> names) {
    long sum = 0;
    for (byte[] name : names) {
      sum += name.length;
    }
    return sum;
  }

  /** Whether so much waits to be published that a script must stop, and events are dropped. */
  boolean isFull() {
    return bytes > Heap.UNCHECKED_MAX && bytes > work.available();
  }

  /** Records that an event has been dropped; true for the first of its command. */
  boolean recordDropped() {
    boolean isFirst = !hasDropped;
    hasDropped = true;
    return isFirst;
  }

  /** Records that blocked clients may now be served from a key. */
  void addReady(DatabaseKey key) {
    if (!ready.contains(key)) {
      ready.add(key);
    }
  }

  public boolean isEmpty() {
    return notices.isEmpty() && ready.isEmpty() && !hasDropped;
  }

  /** Removes and returns all notices, in order. */
  List<Notice> takeNotices() {
    hasDropped = false;
    if (notices.isEmpty()) {
      return List.of();
    }
    List<Notice> taken = List.copyOf(notices);
    notices.clear();
    bytes = 0;
    return taken;
  }

  /** Removes and returns the next ready key; null when there is none. */
  @Nullable DatabaseKey takeReady() {
    return ready.poll();
  }

  /** Moves another worker's notes here; the other will not act on them. */
  public void takeOver(PostCommandTasks other) {
    notices.addAll(other.notices);
    bytes += other.bytes;
    other.ready.forEach(this::addReady);
    other.clear();
  }

  void clear() {
    notices.clear();
    bytes = 0;
    hasDropped = false;
    ready.clear();
  }
}
