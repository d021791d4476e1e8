package io.hydrion.execution;

import io.hydrion.persistence.log.Inserts;
import io.hydrion.persistence.log.Journal;
import io.hydrion.persistence.log.StagingBuffer;
import io.hydrion.util.Bytes;
import java.util.function.IntSupplier;

/**
 * Appends one worker's records to the {@link Journal}, and remembers the append log position that
 * its replies must wait for. On a replica, it also forwards the primary's replication stream.
 * Belongs to a worker.
 */
public final class JournalAppender {
  private final Journal journal;

  /** Whether a reply waits until the current record is logged. False for expiry and eviction. */
  private boolean isAwaited;

  /** Whether the latest replies must wait for the append log. */
  private boolean awaitsLog;

  /** The append log position that replies wait for, unless {@link #isPositionStale}. */
  private long position;

  /** Whether replies depend on records that {@link #position} may not cover. */
  private boolean isPositionStale;

  /** Whether small records are only staged in the journal, until {@link #endStaging}. */
  private boolean isStaging;

  /** Whether staging continues from one client to the next, until {@link #endBatch}. */
  private boolean isInBatch;

  private final StagingBuffer staged = new StagingBuffer();

  /**
   * The chunk of the primary's replication stream that ends with the running command. Empty if the
   * command is not from the primary.
   */
  private byte[] source = Bytes.EMPTY;

  private int sourceFrom;
  private int sourceLength;
  private Inserts sourceInserts = Inserts.NONE;
  private IntSupplier sourceDatabase = () -> 0;

  /** {@link Journal#RELAYED} from when a chunk is forwarded until the next one is set; else 0. */
  private int relayed;

  JournalAppender(Journal journal) {
    this.journal = journal;
  }

  void setAwaited(boolean value) {
    isAwaited = value;
  }

  /**
   * Appends a record to the journal, or stages it. The parameters are those of {@link
   * Journal#append}.
   */
  void append(RecordBuffer record, boolean isGroup, int firstDatabase, int database, int to) {
    if (firstDatabase == database && tryStage(record, isGroup, database, to)) {
      return;
    }
    byte[] bytes = record.bytes;
    boolean isPooled = record.takePooled().length > 0;
    int length = record.length - Journal.HEAD;
    long end =
        journal.append(
            bytes,
            length,
            record.inserts,
            isPooled,
            isGroup,
            firstDatabase,
            database,
            to | relayed);
    if (isAwaited && (to & Journal.LOG) != 0) {
      position = end;
      awaitsLog = true;
    }
  }

  /** Whether the records are the effects of a primary's command that has just been forwarded. */
  boolean isRelayed() {
    return relayed != 0;
  }

  /** Appends a gap to the journal in place of a record that had to be dropped. */
  void appendGap() {
    long end = journal.appendGap();
    if (isAwaited) {
      position = end;
      awaitsLog = true;
    }
  }

  private boolean tryStage(RecordBuffer record, boolean isGroup, int database, int to) {
    if (!isStaging || to == 0 || !record.inserts.isEmpty()) {
      return false;
    }
    if (!journal.tryStage(
        staged, record.bytes, record.length - Journal.HEAD, isGroup, database, to)) {
      return false;
    }
    if (isAwaited && (to & Journal.LOG) != 0) {
      awaitAll();
    }
    return true;
  }

  /**
   * Starts staging journal records, so that a batch of commands takes the journal's lock only once,
   * at its end.
   */
  public void beginStaging() {
    isStaging = true;
  }

  void endStaging() {
    if (!isInBatch) {
      isStaging = false;
      if (!staged.isEmpty()) {
        commit();
      }
    }
  }

  /** Lets the records of several clients stay staged, until {@link #endBatch}. */
  public void beginBatch() {
    isInBatch = true;
  }

  public void endBatch() {
    isInBatch = false;
    endStaging();
  }

  private void commit() {
    position = journal.commit(staged);
    isPositionStale = false;
  }

  /** Makes the latest replies wait until the append log has all records so far, of any worker. */
  void awaitAll() {
    awaitsLog = true;
    isPositionStale = true;
  }

  /** Whether the latest replies must wait for the append log. */
  boolean awaitsLog() {
    return awaitsLog;
  }

  /**
   * Returns whether the latest replies must wait for the append log, and forgets that. An event
   * loop asks this after each client, and for the {@link #position} only when it sends their
   * replies.
   */
  public boolean takeAwaitsLog() {
    boolean taken = awaitsLog;
    awaitsLog = false;
    return taken;
  }

  /** Returns an append log position that covers all that this worker's replies depend on. */
  public long position() {
    if (isPositionStale) {
      commit();
    }
    return position;
  }

  /**
   * Sets the chunk of the primary's replication stream that ends with the next command. The chunk
   * is forwarded to sub-replicas when the command is applied, so that the data and the replication
   * offset always match.
   *
   * @param database returns the database that is selected in the stream
   */
  public void setSource(byte[] a, int off, int len, Inserts between, IntSupplier database) {
    relayed = 0;
    sourceDatabase = database;
    sourceInserts = between;
    source = a;
    sourceFrom = off;
    sourceLength = len;
  }

  /**
   * Whether bytes of the primary's replication stream are waiting for {@link #passSource} to
   * forward them to sub-replicas.
   */
  boolean hasSource() {
    return sourceLength > 0;
  }

  /**
   * Forwards the replication stream bytes from {@link #setSource} to sub-replicas, unless already
   * done.
   */
  public void passSource() {
    if (hasSource()) {
      journal.pass(source, sourceFrom, sourceLength, sourceInserts, sourceDatabase.getAsInt());
      setSource(Bytes.EMPTY, 0, 0, Inserts.NONE, sourceDatabase);
      relayed = Journal.RELAYED;
    }
  }
}
