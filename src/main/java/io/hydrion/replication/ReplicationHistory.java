package io.hydrion.replication;

import static io.hydrion.config.Directives.CLIENT_OUTPUT_BUFFER_LIMIT;
import static io.hydrion.config.Directives.REPL_BACKLOG_SIZE;
import static io.hydrion.config.Directives.REPL_LOG_RETENTION;

import io.hydrion.config.Settings;
import io.hydrion.memory.MemoryBudget;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.rdb.RdbFileWriter;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The replication stream that produced this server's dataset. A server that has the same stream up
 * to some offset only needs the rest. Thread-safe.
 */
public final class ReplicationHistory {
  private static final Logger LOG = LogManager.getLogger(ReplicationHistory.class);
  static final String NO_ID = "0".repeat(40);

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

  /** The id from the last {@link #lead}, until a replica learns it; otherwise null. */
  private volatile @Nullable String unsharedId;

  /** Where the loaded files end; null once the keys belong to another stream. */
  private volatile RdbFileWriter.@Nullable Replication restored;

  /**
   * The id of the loaded files if they lack the keys of some stores; otherwise null. Their offset
   * still tells who has newer data, but no replica may resume from there.
   */
  private volatile @Nullable String partialId;

  private volatile @Nullable Backlog backlog;

  /**
   * @param newId makes a random id
   * @param onBytes runs when the stream has grown; it must be quick
   * @param newOverflow see {@link Backlog}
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
  }

  public Ids ids() {
    return ids;
  }

  /**
   * The id under which other servers know the stream up to an offset. After a takeover that is
   * still the previous id, until the stream grows or a replica learns the new one.
   */
  String knownId(long offset) {
    Ids now = ids;
    return now.id.equals(unsharedId) && offset == now.previousEnd ? now.previousId : now.id;
  }

  /** Whether the stream consists of this server's own changes, not those of a primary. */
  boolean isOwn() {
    return journal.isLeading();
  }

  /** The length of the stream so far, in bytes. */
  public long offset() {
    return journal.offset();
  }

  /** The length of the stream up to the last record that may have changed a key, in bytes. */
  public long changedOffset() {
    return journal.changedOffset();
  }

  /** Whether the latest part of the stream is kept, for replicas that reconnect. */
  public boolean isKept() {
    return backlog != null;
  }

  /** How many bytes of the stream precede those that are kept. */
  public long keptFrom() {
    Backlog current = backlog;
    return current == null ? 0 : current.first();
  }

  /** How many bytes are kept. */
  public long keptBytes() {
    Backlog current = backlog;
    return current == null ? 0 : current.length();
  }

  /** The memory used by the backlog, including data that replicas still need, in bytes. */
  public long memory() {
    Backlog current = backlog;
    return current == null ? 0 : current.ownMemory();
  }

  /** The latest part of the stream; null before there was a replica or a primary. */
  @Nullable Backlog backlog() {
    return backlog;
  }

  /**
   * Starts keeping a backlog. The offset was not tracked until now, so the stream gets a new id
   * unless it is another server's.
   */
  synchronized Backlog open(boolean isOwn) {
    unsharedId = null; // a full sync must name the stream that follows it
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
   * stream loses its id.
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

  /** Takes over the stream of a primary, whose keys have just replaced all others. */
  synchronized void adopt(String id, long offset, int database) {
    adopt(id, offset, database, newBacklog());
  }

  /** Starts over at offset 0 of a stream that nobody has, as an empty replica. */
  synchronized void forget() {
    rename();
    adopt(ids.id(), 0, 0);
  }

  private void adopt(String id, long offset, int database, Backlog next) {
    close();
    journal.follow(offset, database);
    ids = Ids.of(id);
    restored = null;
    partialId = null;
    keep(next);
  }

  /**
   * Resumes where the loaded files end. Replicas at that offset need no full sync, nor do those
   * that lack only data in the file written by {@link #save}.
   *
   * @param isPrimary whether this server's own changes follow
   * @param isPartial whether there are stores that are not persisted
   */
  synchronized void restore(
      RdbFileWriter.Replication replicationOffset,
      boolean isPrimary,
      boolean isPartial,
      BacklogFile file) {
    Backlog saved = null;
    try {
      saved = file.read(replicationOffset, this::newBacklog);
    } catch (IOException e) {
      LOG.warn("Cannot read {}: {}", file.path(), e.toString());
    }
    int database = Math.max(0, replicationOffset.database());
    adopt(
        replicationOffset.id(),
        replicationOffset.offset(),
        database,
        saved == null ? newBacklog() : saved);
    restored = replicationOffset;
    partialId = isPartial ? replicationOffset.id() : null;
    if (isPrimary) {
      lead();
    }
  }

  /** The id of the stream in the loaded files, if nothing has been added since; otherwise null. */
  @Nullable String restoredId() {
    RdbFileWriter.Replication place = restored;
    return place != null && place.offset() == offset() ? place.id() : null;
  }

  /** Whether this server has lost keys of a stream in a restart, so that only a full sync helps. */
  boolean isPartial(String id) {
    return id.equals(partialId);
  }

  /** Keeps no more than fits into memory: no replica will be served any more. */
  void leaveDisk() {
    Backlog current = backlog;
    if (current != null) {
      current.close();
    }
  }

  /** Saves the backlog once the stream has stopped growing. */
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

  /** Continues the stream of a primary, which may have a new id. */
  synchronized void resume(String id) {
    Ids old = ids;
    if (!id.equals(old.id)) {
      ids = new Ids(id, old.id, journal.offset());
    }
    restored = null;
    open(false);
  }

  /** Stops adding this server's own changes to the stream. No command may be running. */
  void follow() {
    journal.follow();
  }

  /** Continues the stream with this server's own changes, under a new id. */
  synchronized void lead() {
    long offset = journal.offset();
    Ids next = new Ids(newId.get(), knownId(offset), offset);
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

  /** Whether any {@link #tail} is open. */
  boolean hasTails() {
    return tails.get() > 0;
  }

  /** Gives the stream a new id, so that no replica can resume. */
  public synchronized void rename() {
    restored = null;
    ids = Ids.of(newId.get());
  }

  /** Whether this server's data has all changes of a stream up to an offset, or later ones. */
  public boolean includes(String id, long offset) {
    Ids now = ids;
    return isKept()
        && (id.equals(now.id)
            ? offset <= offset()
            : id.equals(now.previousId) && offset <= now.previousEnd);
  }

  /**
   * Starts reading the stream at a replica's offset.
   *
   * @param id the replica's replication id
   * @return null when the replica has another stream, or lacks too much of it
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
