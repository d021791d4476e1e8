package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventRecord.Kind;
import io.hydrion.module.event.segment.OpenFiles;
import io.hydrion.module.event.segment.RecordCursor;
import io.hydrion.persistence.log.LogDamageException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The records of one consumer group in the event log: a base record with its whole state, and the
 * changes since, each of which points to the record before it. Groups are numbered, so that they
 * can be found without a catalog.
 *
 * <p>A writer need not wait for one record before it submits the next. Once a record has failed, or
 * one has arrived from a primary, all further writes of this instance fail. Not thread-safe.
 */
public final class GroupLog {
  /** The cost of loading a record, in addition to its bytes. */
  private static final int RECORD_COST = 128;

  /** A new base record is due when the changes cost this much more than two base records. */
  private static final int CHANGES_COST = 128 * 1024;

  /** A submitted record. Its methods are for the appender. */
  record Write(GroupLog log, long number, boolean isBase, boolean mayUseReserve) {
    boolean follows(long groupEnd) {
      return number == log.accepted && groupEnd == log.end;
    }

    void accepted(long groupEnd) {
      log.accepted++;
      log.end = groupEnd;
    }
  }

  private final EventStore store;
  private final byte[] name;
  private final Digest digest;
  private long submitted;
  private long costLeft;
  private boolean hasGap;
  private CompletableFuture<?> lastWrite = CompletableFuture.completedFuture(null);
  private volatile boolean hasFailed;

  /** The number of records that the appender has accepted. Only the appender uses it. */
  private long accepted;

  /** The position after the last record that was loaded or accepted. */
  private volatile long end;

  /**
   * Creates the log of the group with a number below 65,536. It counts as empty until it is loaded.
   */
  public GroupLog(EventStore store, int number) {
    this.store = store;
    // This is not UTF-8, so no event stream has the same name.
    name = new byte[] {(byte) 0xff, (byte) (number >> 8), (byte) number};
    digest = store.reader.digest(name);
  }

  /** Whether a store has ever had a consumer group. */
  public static boolean isUsed(EventStore store) throws IOException {
    return store.groups.isUsed();
  }

  /** Blocks until no failover can lose the records that a store has now. */
  public static void confirmRead(EventStore store) {
    store.reader.confirmation.run();
  }

  /**
   * Reads the data of the base record and of the later changes, in order. If a repair has given up
   * one of the changes, returns only the base record. After a failure, a new base record can still
   * be written.
   */
  public List<byte[]> load() throws IOException {
    List<byte[]> records;
    do {
      end = store.groups.end(digest);
      records = OpenFiles.read(() -> readBack(end));
      // On a replica, a new base record may have arrived and let the scavenger remove these.
    } while (records.isEmpty() && end != store.groups.end(digest));
    hasGap = records.isEmpty();
    if (hasGap) {
      records = readBase();
    }
    for (int i = 0; i < records.size(); i++) {
      count(records.get(i), i == 0);
    }
    return records;
  }

  /** Reads only the data of the base record; returns none if it is missing. */
  public List<byte[]> readBase() throws IOException {
    return OpenFiles.read(() -> readBack(store.groups.base(digest) + 1));
  }

  /** Follows the records before a position back to their base; returns none if one is missing. */
  private List<byte[]> readBack(long from) throws IOException {
    List<byte[]> records = new ArrayList<>();
    try (RecordCursor cursor = new RecordCursor(store.segments, from)) {
      for (long after = from; after > 0; after = cursor.record().version()) {
        if (!moveTo(cursor, after - 1)
            || !cursor.record().isOf(name)
            || cursor.record().version() >= after) {
          return List.of();
        }
        records.add(cursor.record().data());
      }
    }
    return records.reversed();
  }

  private boolean moveTo(RecordCursor cursor, long position) throws IOException {
    try {
      return cursor.moveToRecord(position);
    } catch (LogDamageException e) {
      store.groups.damaged.add(position);
      store.segments.health().readFailed(e);
      throw e;
    }
  }

  private void count(byte[] data, boolean isBase) {
    costLeft = isBase ? CHANGES_COST + 2L * data.length : costLeft - RECORD_COST - data.length;
  }

  /** Whether the event log has, or is about to have, just what this instance loaded and wrote. */
  public boolean isCurrent() throws IOException {
    boolean isWriting = !lastWrite.isDone();
    return !hasFailed && (isWriting || end == store.groups.end(digest));
  }

  /** Throws {@link AppendException} if the store refuses writes, as a replica does. */
  public void requireWritable() {
    AppendException refusal = store.appender.currentRefusal();
    if (refusal != null) {
      throw refusal;
    }
  }

  /** Whether the next record should be a base record. It is put off while the disk is full. */
  public boolean needsBase() {
    return hasGap || (costLeft < 0 && store.isWritable());
  }

  /**
   * Submits a record without waiting for it.
   *
   * @param mayUseReserve whether to write it even if the disk is full
   */
  public void write(byte[] data, boolean isBase, boolean mayUseReserve) {
    AppendRequest request = new AppendRequest(Kind.GROUP, digest, name, data, 0);
    request.groupWrite = new Write(this, submitted++, isBase, mayUseReserve);
    count(data, isBase);
    hasGap = false;
    lastWrite =
        store
            .appender
            .submit(request)
            .whenComplete(
                (where, failure) -> {
                  if (failure != null) {
                    hasFailed = true;
                  }
                });
  }

  /**
   * Returns a task, for any thread, that blocks until the records so far are as durable and as
   * replicated as an acknowledged event. The task throws if they are not.
   */
  public Runnable confirmation() {
    return submitted == 0 ? store.reader.confirmation : lastWrite::join;
  }
}
