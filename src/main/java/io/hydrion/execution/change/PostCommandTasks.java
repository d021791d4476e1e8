package io.hydrion.execution.change;

import io.hydrion.execution.pubsub.PubSub;
import io.hydrion.execution.session.DatabaseKey;
import io.hydrion.memory.Heap;
import io.hydrion.memory.WorkMemory;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/**
 * What remains to be done after a command. Its events and messages are published before its locks
 * are released. Its tasks run afterwards, and then the clients that are blocked on its keys are
 * served. Belongs to a worker.
 */
public final class PostCommandTasks {
  /** A keyspace event or message that is published when the command has ended. */
  public sealed interface Notice {}

  /**
   * A keyspace event.
   *
   * @param fields the names of the hash fields that it is about; empty when nobody asks for them
   */
  public record Event(int eventClass, String name, int database, byte[] key, List<byte[]> fields)
      implements Notice {}

  /** A message that was published under locks, in a pooled array. */
  public record Message(PubSub.Kind kind, byte[] channel, ByteBuffer payload) implements Notice {}

  /** The estimated heap size of a notice, excluding its names and payload. */
  private static final int NOTICE_BYTES = 80;

  private final WorkMemory work;
  private final List<Notice> notices = new ArrayList<>();
  private final List<Runnable> tasks = new ArrayList<>();
  private Set<DatabaseKey> ready = new LinkedHashSet<>();

  private long bytes;
  private boolean hasDropped;

  public PostCommandTasks(WorkMemory work) {
    this.work = work;
  }

  public void add(Notice notice) {
    notices.add(notice);
    bytes +=
        NOTICE_BYTES
            + switch (notice) {
              case Event event -> event.key.length + length(event.fields);
              case Message message -> (long) message.channel.length + message.payload.capacity();
            };
  }

  /** Adds a task that runs when the command's reply has been written and its locks are released. */
  public void addTask(Runnable task) {
    tasks.add(task);
  }

  static long length(List<byte[]> names) {
    long sum = 0;
    for (byte[] name : names) {
      sum += name.length;
    }
    return sum;
  }

  /**
   * Whether pending notifications exceed the available memory, so that a script must stop and
   * further events are dropped.
   */
  public boolean isFull() {
    return bytes > Heap.UNCHECKED_MAX && bytes > work.available();
  }

  /**
   * Records that a keyspace event was dropped. Returns true if it is the first for this command.
   */
  boolean recordDropped() {
    boolean isFirst = !hasDropped;
    hasDropped = true;
    return isFirst;
  }

  /** Records that blocked clients may now be served from a key. */
  public void addReady(DatabaseKey key) {
    ready.add(key);
  }

  public boolean isEmpty() {
    return !hasNotices() && tasks.isEmpty() && ready.isEmpty();
  }

  /** Whether {@link #takeNotices} has anything to do. */
  public boolean hasNotices() {
    return !notices.isEmpty() || hasDropped;
  }

  /** Removes and returns all tasks, in order. */
  public List<Runnable> takeTasks() {
    List<Runnable> taken = List.copyOf(tasks);
    tasks.clear();
    return taken;
  }

  /** Removes and returns all notices, in order. */
  public List<Notice> takeNotices() {
    hasDropped = false;
    if (notices.isEmpty()) {
      return List.of();
    }
    List<Notice> taken = List.copyOf(notices);
    notices.clear();
    bytes = 0;
    return taken;
  }

  /** Removes and returns all ready keys, in order. */
  public Set<DatabaseKey> takeReady() {
    if (ready.isEmpty()) {
      return Set.of();
    }
    Set<DatabaseKey> taken = ready;
    ready = new LinkedHashSet<>();
    return taken;
  }

  /** Moves another worker's pending notices, tasks and ready keys to this one. */
  public void takeOver(PostCommandTasks other) {
    notices.addAll(other.notices);
    tasks.addAll(other.tasks);
    bytes += other.bytes;
    ready.addAll(other.ready);
    other.clear();
  }

  public void clear() {
    notices.clear();
    tasks.clear();
    bytes = 0;
    hasDropped = false;
    ready.clear();
  }
}
