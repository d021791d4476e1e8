package io.hydrion.replication;

import io.hydrion.config.Settings;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.rdb.RdbFileWriter;
import java.io.IOException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import org.apache.logging.log4j.LogManager;
import org.apache.logging.log4j.Logger;
import org.jspecify.annotations.Nullable;

/**
 * The stream of changes that this server's keys stand for. A server that has the same stream up to
 * some offset only needs the rest. Thread-safe.
 */
public final class History {
  private static final Logger LOG = LogManager.getLogger(History.class);
  static final String NO_ID = "0".repeat(40);

  /**
   * The names of the stream.
   *
   * @param id 40 hexadecimal digits
   * @param previousId what it was called until this server took over from its primary
   * @param previousEnd how many bytes it had then; -1: never
   */
  public record Ids(String id, String previousId, long previousEnd) {
    static Ids of(String id) {
      return new Ids(id, NO_ID, -1);
    }
  }

  private final Journal journal;
  private final Settings settings;
  private final Supplier<String> newId;
  private final Runnable onBytes;
  private final Supplier<Overflow> newOverflow;
  private final AtomicInteger tails = new AtomicInteger();
  private volatile Ids ids;
  private volatile @Nullable Backlog backlog;

  /**
   * @param newId makes a random id
   * @param onBytes runs when the stream has grown; it must be quick
   * @param newOverflow see {@link Backlog}
   */
  History(
      Journal journal,
      Settings settings,
      Supplier<String> newId,
      Runnable onBytes,
      Supplier<Overflow> newOverflow) {
    this.newOverflow = newOverflow;
    this.journal = journal;
    this.settings = settings;
    this.newId = newId;
    this.onBytes = onBytes;
    ids = Ids.of(newId.get());
    settings.follow(
        this::resize, "repl-backlog-size", "repl-log-retention", "client-output-buffer-limit");
  }

  private void resize() {
    Backlog current = backlog;
    if (current != null) {
      resize(current);
    }
  }

  private void resize(Backlog current) {
    current.resize(settings.number("repl-backlog-size"));
    current.limit(settings.clientOutputBufferLimits().replica().hardBytes());
    current.diskLimit(settings.number("repl-log-retention"));
  }

  public Ids ids() {
    return ids;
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

  /** Whether the latest part of the stream is kept, for replicas that have been away. */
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

  /** The memory that these and what replicas still need take, in bytes. */
  public long memory() {
    Backlog current = backlog;
    return current == null ? 0 : current.memory();
  }

  /** The latest part of the stream; null before there was a replica or a primary. */
  @Nullable Backlog backlog() {
    return backlog;
  }

  /**
   * Begins to keep the stream. Nobody has counted its bytes before, so it gets a new name, unless
   * it is another server's.
   */
  synchronized Backlog open(boolean isOwn) {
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
   * Stops keeping the stream: there have been no replicas for long. Its bytes are no longer
   * counted, so it loses its name.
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

  private void adopt(String id, long offset, int database, Backlog next) {
    close();
    journal.follow(offset, database);
    ids = Ids.of(id);
    keep(next);
  }

  /**
   * Goes on where the files that have been loaded end: replicas that have the same need no copy,
   * nor do those that lack only what is in the file of {@link #save}.
   *
   * @param isPrimary whether this server's own changes follow
   */
  synchronized void restore(RdbFileWriter.Replication place, boolean isPrimary, BacklogFile file) {
    Backlog saved = null;
    try {
      saved = file.read(place, this::newBacklog);
    } catch (IOException e) {
      LOG.warn("Cannot read {}: {}", file.path(), e.toString());
    }
    int database = Math.max(0, place.database());
    adopt(place.id(), place.offset(), database, saved == null ? newBacklog() : saved);
    if (isPrimary) {
      lead();
    }
  }

  /** Keeps no more than fits into memory: no replica will be served any more. */
  void leaveDisk() {
    Backlog current = backlog;
    if (current != null) {
      current.close();
    }
  }

  /** Saves what is kept of the stream, to which nothing is added any more. */
  synchronized void save(BacklogFile file) {
    Backlog current = backlog;
    if (current != null) {
      try {
        file.write(ids.id, current);
      } catch (IOException e) {
        LOG.warn("Cannot write {}: {}", file.path(), e.toString());
      }
    }
  }

  /** Continues the stream of a primary, which may have a new name. */
  synchronized void resume(String id) {
    Ids old = ids;
    if (!id.equals(old.id)) {
      ids = new Ids(id, old.id, journal.offset());
    }
    Backlog unused = open(false);
  }

  /** Stops adding this server's own changes to the stream. No command may be running. */
  void follow() {
    journal.follow();
  }

  /** Continues the stream with this server's own changes, under a new name. */
  synchronized void lead() {
    ids = new Ids(newId.get(), ids.id, journal.offset());
    journal.lead();
  }

  /** Begins to read this server's own changes at this moment, at which nothing changes. */
  public Tail tail() {
    Backlog current = open(true);
    Backlog.Position position = current.open(journal.offset());
    assert position != null;
    tails.incrementAndGet();
    return new Tail(current, position, tails::decrementAndGet);
  }

  /** Whether anybody reads by {@link #tail}. */
  boolean hasTails() {
    return tails.get() > 0;
  }

  /** Gives the stream a new name: no replica can go on where it was. */
  public synchronized void rename() {
    ids = Ids.of(newId.get());
  }

  /**
   * Begins reading the stream for a replica that has so many bytes of it.
   *
   * @param id what the replica calls it
   * @return null when the replica has another stream, or lacks too much of it
   */
  Backlog.@Nullable Position openFor(String id, long offset) {
    Backlog current = backlog;
    Ids now = ids;
    boolean isSame = id.equals(now.id) || (id.equals(now.previousId) && offset <= now.previousEnd);
    return current == null || !isSame ? null : current.open(offset);
  }
}
