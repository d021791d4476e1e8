package io.hydrion.module.event.store;

import io.hydrion.module.event.Event;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.DiskHealth;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.ReadLimitException;
import io.hydrion.module.event.segment.RecordCursor;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Reads events for one request of a consumer group, within limits on memory and work. It does not
 * wait for replicas: the group's own record follows the events, and confirms them. Not thread-safe.
 */
public final class GroupReads {
  /** The work for one request: 16 MiB, or 16,384 small records. */
  public static final long COST_MAX = 16 << 20;

  private static final int RECORD_COST = 1024;

  /**
   * A task that reads. It is run again with more memory if it throws {@link ReadLimitException}.
   */
  @FunctionalInterface
  public interface Task<T> {
    T run(GroupReads reads) throws IOException;
  }

  private final EventStore store;
  private final long bytesMax;
  private @Nullable RecordCursor cursor;
  private final EventReader.Expiry expiry;
  private long bytes;
  private long cost;

  /** The position at which the cursor would continue without a seek. */
  private long following = -1;

  private GroupReads(EventStore store, long bytesMax) throws IOException {
    this.store = store;
    this.bytesMax = bytesMax;
    expiry = store.reader.expiry();
  }

  /** Runs a task as soon as there is memory, which stays reserved until the result is closed. */
  public static <T> ReadMemory.Held<T> run(
      EventStore store, ReadMemory memory, ReadMemory.Reader reader, Task<T> task)
      throws IOException {
    return memory.read(
        false,
        reader,
        limit -> {
          GroupReads reads = new GroupReads(store, limit);
          try {
            return task.run(reads);
          } catch (IOException e) {
            store.segments.health().readFailed(e);
            throw e;
          } finally {
            reads.cursor().close();
          }
        });
  }

  /** Opens the cursor on first use, so that it sees all that the group saw before it was locked. */
  private RecordCursor cursor() {
    if (cursor == null) {
      cursor = new RecordCursor(store.segments, store.end(), bytesMax);
    }
    return cursor;
  }

  /** The position after the records that this instance reads. */
  public long end() {
    return cursor().end();
  }

  /** Returns whether a read has failed because of damage, and if so marks the store as damaged. */
  public boolean reportIfDamage(IOException failure) {
    store.segments.health().readFailed(failure);
    return DiskHealth.isDamage(failure);
  }

  /** The work done so far; see {@link #COST_MAX}. */
  public long cost() {
    return cost;
  }

  /**
   * Returns the first record at or after a position, valid until the next read; null at the end.
   */
  public @Nullable EventRecord atOrAfter(long position) throws IOException {
    if (store.groups.damaged.contains(position)) {
      return atOrAfter(position + 1);
    }
    RecordCursor from = cursor();
    boolean isFound =
        OpenFiles.read(
            () -> {
              if (position != following) {
                from.seek(position);
              }
              following = -1;
              return from.next();
            });
    if (!isFound) {
      return null;
    }
    following = from.record().position() + 1;
    cost += RECORD_COST + from.record().size();
    return from.record();
  }

  /** Returns the name of the event stream if a record is, or once was, an event; else null. */
  public static @Nullable String streamOf(EventRecord record) {
    return record.kind() == Kind.EVENT || record.kind() == Kind.ERASED ? record.streamName() : null;
  }

  /** Reads the event of a stream at a position; null if it was deleted or has expired. */
  public @Nullable Event event(long position, String stream) throws IOException {
    EventRecord record = atOrAfter(position);
    return record == null || record.position() != position ? null : event(record, stream);
  }

  /** Copies the event out of a record; null if it was deleted or has expired. */
  public @Nullable Event event(EventRecord record, String stream) throws IOException {
    if (record.kind() != Kind.EVENT
        || record.version() < expiry.first(record)
        || store.reader.isDeleted(record)) {
      return null;
    }
    bytes += record.size();
    if (bytes > bytesMax) {
      throw new ReadLimitException(bytes);
    }
    return record.event(stream);
  }

  /** The first version of an event stream that is neither deleted nor expired. */
  public long firstVersion(String stream) throws IOException {
    Digest key = store.reader.key(stream);
    return Math.max(store.index.deletedBefore(key), store.reader.firstRetained(key));
  }

  /** The version after an event stream's last event before {@link #end}. */
  public long nextVersion(String stream) throws IOException {
    Digest key = store.reader.key(stream);
    return OpenFiles.read(() -> store.reader.last(key, end())).version() + 1;
  }

  /** The positions of up to {@code most} events of a stream, from a version on. */
  public long[] positions(String stream, long from, int most) throws IOException {
    Digest key = store.reader.key(stream);
    return OpenFiles.read(() -> store.index.positions(key, from, most, end()));
  }
}
