package io.hydrion.replication;

import static io.hydrion.config.Directives.CLIENT_OUTPUT_BUFFER_LIMIT;
import static io.hydrion.config.Directives.CLUSTER_ENABLED;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;
import static io.hydrion.config.Directives.REPL_LOG_RETENTION;

import io.hydrion.config.Settings;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.log.ReplicationOffsetMarker;
import io.hydrion.persistence.rdb.RdbFileWriter;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The replication stream that produced this server's dataset. A server that has the same stream up
 * to some offset only needs the rest. Thread-safe.
 */
public final class ReplicationHistory {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicationHistory.class);
  static final String NO_ID = "0".repeat(40);

  private static final int ANCESTORS_MAX = 16;

  /**
   * The replication ids.
   *
   * @param id 40 hexadecimal digits
   * @param previousId the id before this server took over from its primary
   * @param previousEnd the offset at the takeover; -1 if there was none
   */
  public record Ids(String id, String previousId, long previousEnd) {
    static Ids of(String id) {
      return new Ids(id, NO_ID, -1);
    }
  }

  private final Journal journal;
  private final Settings settings;
  private final MemoryBudget budget;
  private final Supplier<String> newId;
  private final Runnable onBytes;
  private final Supplier<BacklogSpill> newOverflow;
  private final AtomicInteger tails = new AtomicInteger();
  private volatile Ids ids;

  /**
   * The earlier replication IDs of this dataset, oldest first, each with the offset up to which the
   * dataset has its changes. Guarded by its own monitor.
   */
  private final SequencedMap<String, Long> ancestors = new LinkedHashMap<>();

  /**
   * The replication ID created at the last promotion to primary, as long as no replica has learned
   * it; otherwise null.
   */
  private volatile @Nullable String unsharedId;

  /**
   * The replication ID and offset of the files loaded at startup; null once the dataset belongs to
   * another replication stream.
   */
  private volatile @Nullable ReplicationOffsetMarker restored;

  /**
   * The replication ID of the loaded files if they omit non-persistent stores; otherwise null.
   * Their offset still shows which node has newer data, but cannot be used for a partial resync.
   */
  private volatile @Nullable String partialId;

  private volatile @Nullable Backlog backlog;

  /**
   * @param newId generates a random replication ID
   * @param onBytes runs when the replication stream has grown; it must be quick
   * @param newOverflow creates the disk storage for a {@link Backlog} that outgrows memory
   */
  ReplicationHistory(
      Journal journal,
      Settings settings,
      MemoryBudget budget,
      Supplier<String> newId,
      Runnable onBytes,
      Supplier<BacklogSpill> newOverflow) {
    this.newOverflow = newOverflow;
    this.journal = journal;
    this.settings = settings;
    this.budget = budget;
    this.newId = newId;
    this.onBytes = onBytes;
    ids = Ids.of(newId.get());
    journal.setReplicationId(offset -> isKept() ? knownId(offset) : "");
    settings.addListener(
        this::resize, REPL_BACKLOG_SIZE, REPL_LOG_RETENTION, CLIENT_OUTPUT_BUFFER_LIMIT);
  }

  private void resize() {
    Backlog current = backlog;
    if (current != null) {
      resize(current);
    }
  }

  private void resize(Backlog current) {
    current.resize(() -> Math.min(settings.get(REPL_BACKLOG_SIZE), budget.backlogMax()));
    current.share(() -> budget.work().max() / 2);
    current.limit(settings.get(CLIENT_OUTPUT_BUFFER_LIMIT).replica().hardBytes());
    current.diskLimit(settings.get(REPL_LOG_RETENTION));
    current.keepMargin(settings.get(CLUSTER_ENABLED) && settings.get(REPL_LOG_RETENTION) > 0);
  }

  public Ids ids() {
    return ids;
  }

  /**
   * Returns the ID under which other servers know the replication stream up to an offset. After a
   * takeover that is still the previous id, until the stream grows or a replica learns the new one.
   */
  String knownId(long offset) {
    Ids now = ids;
    return now.id.equals(unsharedId) && offset == now.previousEnd ? now.previousId : now.id;
  }

  /**
   * Whether the replication stream consists of this server's own changes, not those of a primary.
   */
  boolean isOwn() {
    return journal.isLeading();
  }

  /** Returns the current replication offset. */
  public long offset() {
    return journal.offset();
  }

  /** Returns the replication offset after the last record that may have changed a key. */
  public long changedOffset() {
    return journal.changedOffset();
  }

  /** Returns whether a replication backlog exists. */
  public boolean isKept() {
    return backlog != null;
  }

  /**
   * Returns the replication offset of the oldest byte in the backlog, or 0 if there is no backlog.
   */
  public long keptFrom() {
    Backlog current = backlog;
    return current == null ? 0 : current.first();
  }

  /** Returns the number of bytes in the replication backlog. */
  public long keptBytes() {
    Backlog current = backlog;
    return current == null ? 0 : current.length();
  }

  /** Returns how many bytes of the replication backlog are on disk. */
  public long diskBytes() {
    Backlog current = backlog;
    return current == null ? 0 : current.diskBytes();
  }

  /** The memory used by the backlog, including data that replicas still need, in bytes. */
  public long memory() {
    Backlog current = backlog;
    return current == null ? 0 : current.ownMemory();
  }

  /** Returns the replication backlog; null until this server has had a replica or a primary. */
  @Nullable Backlog backlog() {
    return backlog;
  }

  /**
   * Creates the backlog if there is none. The offset was not tracked without one, so a primary also
   * gets a new replication ID.
   */
  synchronized Backlog open(boolean isOwn) {
    // A replica is about to learn the current replication ID. From now on, snapshots must carry
    // that ID rather than the one from before this server's promotion.
    unsharedId = null;
    Backlog current = backlog;
    if (current == null) {
      if (isOwn) {
        ids = Ids.of(newId.get());
      }
      current = newBacklog();
      keep(current);
    }
    return current;
  }

  private Backlog newBacklog() {
    Backlog made = new Backlog(onBytes, newOverflow);
    resize(made);
    return made;
  }

  private void keep(Backlog next) {
    backlog = next;
    journal.add(next);
  }

  /**
   * Drops the backlog after a long time without replicas. The offset is no longer tracked, so the
   * replication ID is replaced too.
   */
  synchronized void expire() {
    close();
    rename();
  }

  private void close() {
    Backlog current = backlog;
    if (current != null) {
      journal.remove(current);
      current.close();
      backlog = null;
    }
  }

  /** Adopts the primary's replication ID and offset after a full sync. */
  synchronized void adopt(String id, long offset, int database) {
    forgetAncestors();
    adopt(id, offset, offset, database, newBacklog());
  }

  /**
   * Takes back the commands at the end of the replication stream that change nothing, because the
   * primary has not received them.
   *
   * @param id the replication ID of the stream before them
   */
  synchronized void rewind(String id) {
    long offset = changedOffset();
    adopt(id, offset, offset, journal.database(), newBacklog());
  }

  /** Resets to the state of an empty replica: offset 0 under a new replication ID. */
  synchronized void forget() {
    rename();
    adopt(ids.id(), 0, 0);
  }

  private void adopt(String id, long offset, long changedOffset, int database, Backlog next) {
    close();
    journal.follow(offset, changedOffset, database);
    ids = Ids.of(id);
    restored = null;
    partialId = null;
    keep(next);
  }

  /**
   * Continues the replication stream at the offset of the loaded files. Replicas at that offset
   * need no full sync, nor do those that lack only data in the file written by {@link #save}.
   *
   * @param isPrimary whether this server's own changes follow
   * @param isPartial whether there are stores that are not persisted
   */
  synchronized void restore(
      ReplicationOffsetMarker replicationOffset,
      boolean isPrimary,
      boolean isPartial,
      BacklogFile file) {
    Backlog saved = null;
    try {
      saved =
          file.read(
              new RdbFileWriter.Replication(
                  replicationOffset.database(), replicationOffset.id(), replicationOffset.offset()),
              this::newBacklog);
    } catch (IOException e) {
      LOG.warn("Cannot read {}: {}", file.path(), e.toString());
    }
    int database = Math.max(0, replicationOffset.database());
    adopt(
        replicationOffset.id(),
        replicationOffset.offset(),
        replicationOffset.changedOffset(),
        database,
        saved == null ? newBacklog() : saved);
    restored = replicationOffset;
    partialId = isPartial ? replicationOffset.id() : null;
    if (isPrimary) {
      lead();
    }
  }

  /**
   * Returns the replication ID of the loaded files if the offset has not advanced since; otherwise
   * null.
   */
  @Nullable String restoredId() {
    ReplicationOffsetMarker place = restored;
    return place != null && place.offset() == offset() ? place.id() : null;
  }

  /**
   * Returns whether a restart lost non-persistent keys written under this replication ID, so that a
   * full sync is required.
   */
  boolean isPartial(String id) {
    return id.equals(partialId);
  }

  /** Returns whether the dataset is still as loaded from files that omit non-persistent stores. */
  public boolean isPartlyRestored() {
    String id = restoredId();
    return id != null && isPartial(id);
  }

  /** Deletes the on-disk part of the backlog, once no replica will be served any more. */
  void dropSpilledBacklog() {
    Backlog current = backlog;
    if (current != null) {
      current.close();
    }
  }

  /** Saves the backlog to a file. The replication stream must have stopped growing. */
  synchronized void save(BacklogFile file) {
    Backlog current = backlog;
    if (current != null) {
      try {
        file.write(knownId(offset()), current);
      } catch (IOException e) {
        LOG.warn("Cannot write {}: {}", file.path(), e.toString());
      }
    }
  }

  /**
   * Continues replication after a partial resync, adopting the primary's replication ID if it has
   * changed.
   */
  synchronized void resume(String id) {
    Ids old = ids;
    if (!id.equals(old.id)) {
      long offset = journal.offset();
      addAncestor(old.id, offset);
      ids = new Ids(id, old.id, offset);
    }
    restored = null;
    open(false);
  }

  /**
   * Stops adding this server's own changes to the replication stream. No command may be running.
   */
  void follow() {
    journal.follow();
  }

  /** Continues the replication stream as a primary, under a new replication ID. */
  synchronized void lead() {
    long offset = journal.offset();
    Ids next = new Ids(newId.get(), knownId(offset), offset);
    addAncestor(next.previousId, offset);
    unsharedId = next.id;
    ids = next;
    journal.lead();
  }

  /** Starts reading this server's own changes from now. No change may be in progress. */
  public BacklogReader tail() {
    Backlog current = open(true);
    Backlog.Position position = current.open(journal.offset());
    assert position != null;
    tails.incrementAndGet();
    return new BacklogReader(journal, current, position, tails::decrementAndGet);
  }

  /** Returns whether any in-process reader of the replication stream ({@link #tail}) is open. */
  boolean hasTails() {
    return tails.get() > 0;
  }

  /** Generates a new replication ID, so that no replica can resync partially. */
  public synchronized void rename() {
    restored = null;
    ids = Ids.of(newId.get());
    forgetAncestors();
  }

  /** Records that this dataset has all changes of an earlier replication ID up to an offset. */
  void addAncestor(String id, long end) {
    synchronized (ancestors) {
      ancestors.putLast(id, end);
      if (ancestors.size() > ANCESTORS_MAX) {
        ancestors.pollFirstEntry();
      }
    }
  }

  private void forgetAncestors() {
    synchronized (ancestors) {
      ancestors.clear();
    }
  }

  private long ancestorEnd(String id) {
    synchronized (ancestors) {
      return ancestors.getOrDefault(id, -1L);
    }
  }

  /**
   * Returns whether this server's dataset includes all changes up to the given replication ID and
   * offset.
   */
  public boolean includes(String id, long offset) {
    return isKept() && offset >= 0 && offset <= (id.equals(ids.id) ? offset() : ancestorEnd(id));
  }

  /**
   * Opens a backlog reader for a partial resync.
   *
   * @param id the replica's replication ID
   * @return null if the ID does not match, or the offset is not in the backlog
   */
  Backlog.@Nullable Position openFor(String id, long offset) {
    Backlog current = backlog;
    Ids now = ids;
    boolean isSame = id.equals(now.id) || (id.equals(now.previousId) && offset <= now.previousEnd);
    Backlog.Position position =
        current == null || !isSame || isPartial(id) ? null : current.open(offset);
    if (position != null) {
      unsharedId = null;
    }
    return position;
  }
}
