package io.hydrion.execution.change;

import io.hydrion.config.value.KeyspaceEvents;
import io.hydrion.execution.state.ServerFlags;
import io.hydrion.memory.Heap;
import io.hydrion.memory.WorkMemory;
import io.hydrion.store.Entry;
import io.hydrion.util.Buffers;
import io.hydrion.util.NameBatch;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Collects the keyspace events of a command, if they are enabled and fit in memory. Belongs to a
 * worker.
 */
public final class KeyspaceEventCollector {
  private static final Logger LOG = LoggerFactory.getLogger(KeyspaceEventCollector.class);

  /** The fields of the current hash that have expired, and those that the command has changed. */
  public final FieldNames expired = new FieldNames();

  public final FieldNames changed = new FieldNames();

  private final ServerFlags flags;
  private final PostCommandTasks tasks;
  private final WorkMemory work;

  public KeyspaceEventCollector(ServerFlags flags, PostCommandTasks tasks, WorkMemory work) {
    this.flags = flags;
    this.tasks = tasks;
    this.work = work;
  }

  /**
   * The hash field names for a keyspace event. If they do not all fit in memory, the event carries
   * none.
   */
  public final class FieldNames {
    private static final long DROPPED = -1;

    private final List<byte[]> names = new ArrayList<>();
    private long bytes;

    public void add(ByteBuffer a, int off, int len) {
      if (flags.notifiesFields() && bytes != DROPPED) {
        bytes += NameBatch.bytesOf(len);
        if (mayPublish(bytes)) {
          names.add(Buffers.copy(a, off, len));
        } else {
          bytes = DROPPED;
          names.clear();
        }
      }
    }

    public void clear() {
      if (bytes != 0) {
        bytes = 0;
        names.clear();
      }
    }
  }

  /**
   * Adds an event.
   *
   * @param eventClass one of {@link KeyspaceEvents}
   */
  public void add(int database, Entry entry, int eventClass, String event) {
    if ((flags.notifiedClasses() & eventClass) != 0) {
      add(database, entry, eventClass, event, List.of());
    }
  }

  /** Adds an event of a hash, with the names of its fields. */
  public void add(int database, Entry entry, String event, FieldNames fields) {
    if ((flags.notifiedClasses() & KeyspaceEvents.HASH) != 0) {
      add(database, entry, KeyspaceEvents.HASH, event, List.copyOf(fields.names));
    }
  }

  private void add(int database, Entry entry, int eventClass, String event, List<byte[]> fields) {
    if (mayPublish(entry.keyLength() + PostCommandTasks.length(fields))) {
      tasks.add(new PostCommandTasks.Event(eventClass, event, database, entry.copyKey(), fields));
    }
  }

  private boolean mayPublish(long nameBytes) {
    boolean fits =
        !tasks.isFull() && (nameBytes <= Heap.UNCHECKED_MAX || nameBytes <= work.limit() / 8);
    if (!fits && tasks.recordDropped()) {
      LOG.warn("Keyspace events are not published: work-memory is too small for them");
    }
    return fits;
  }
}
