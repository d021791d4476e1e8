package io.hydrion.module.event.store;

import io.hydrion.module.event.AppendException;
import io.hydrion.module.event.AppendException.Reason;
import io.hydrion.module.event.AppendResult;
import io.hydrion.module.event.segment.Digest;
import io.hydrion.module.event.segment.EventRecord;
import io.hydrion.module.event.segment.EventRecord.Content;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/** An append request and its outcome. Used by one thread at a time. */
final class AppendRequest {
  /** The approximate memory overhead of a request. */
  private static final int OVERHEAD = 256;

  /**
   * A special version for a retention request that keeps the retention limits, and only marks the
   * already expired events as permanently expired.
   */
  static final long KEEP_RETENTION = -1;

  final EventRecord.Kind kind;

  /** The digest of the stream's name. */
  final Digest stream;

  /**
   * The index key of the event stream's current generation. Set when the appender processes the
   * request.
   */
  Digest key;

  final Content content;
  final byte[] streamName;
  final byte[] id;
  @Nullable Digest idDigest;

  /**
   * The next event of the same atomic append. The first request reports the result for all of them.
   */
  @Nullable AppendRequest following;

  /** The expected version; for a snapshot, the last version it covers. */
  final long version;

  /** The location and time assigned by another store; null for a new event. */
  final @Nullable Original original;

  final CompletableFuture<AppendResult> future = new CompletableFuture<>();

  /** The location of this event, or of an earlier one with the same id. */
  @Nullable AppendResult where;

  /** The offset of this request's record in the batch buffer. */
  int offset;

  @Nullable AppendException error;

  /** Whether another node forwarded this request, in which case it is not forwarded again. */
  boolean isForwarded;

  /**
   * Whether the record's event stream is migrating to this store. The record keeps its version, but
   * gets a new position.
   */
  boolean isMoved;

  /**
   * Whether the record is restored from a backup. It then also keeps its position, unless that is
   * taken.
   */
  boolean isRestored;

  /** Whether the source store may have skipped positions before this record. */
  boolean mayFollowGap;

  /** The conditions of a consumer group's new record; null for any other request. */
  GroupLog.@Nullable Write groupWrite;

  /** The location and time of a record in the store it is copied from. */
  record Original(AppendResult where, long timeMillis, boolean isMoved) {}

  AppendRequest(EventRecord.Kind kind, Digest stream, Content content, long version) {
    this(kind, stream, content, version, null);
  }

  private AppendRequest(
      EventRecord.Kind kind,
      Digest stream,
      Content content,
      long version,
      @Nullable Original original) {
    this.kind = kind;
    this.stream = stream;
    this.content = content;
    streamName = content.stream();
    id = content.id();
    this.version = version;
    this.original = original;
    setKey(stream);
  }

  void setKey(Digest generation) {
    key = generation;
    idDigest = id.length == 0 ? null : Digest.of(id, 0, id.length, key);
  }

  /** Creates a request that applies to a whole stream. */
  AppendRequest(
      EventRecord.Kind kind, Digest stream, byte[] streamName, byte[] data, long version) {
    this(kind, stream, new Content(streamName, data), version);
  }

  /** Creates a request for another store's record, which keeps its location. */
  static AppendRequest of(EventRecord record, Digest stream) {
    AppendResult where = new AppendResult(record.position(), record.version(), false);
    return new AppendRequest(
        record.kind(),
        stream,
        record.content(),
        record.version(),
        new Original(where, record.timeMillis(), record.isMoved()));
  }

  /** This request and those that follow it in the same append. */
  List<AppendRequest> parts() {
    if (following == null) {
      return List.of(this);
    }
    List<AppendRequest> parts = new ArrayList<>();
    for (AppendRequest part = this; part != null; part = part.following) {
      parts.add(part);
    }
    return parts;
  }

  /** Links events into one atomic append, and returns the first request. */
  static AppendRequest link(List<AppendRequest> events) {
    for (int i = 1; i < events.size(); i++) {
      events.get(i - 1).following = events.get(i);
    }
    return events.getFirst();
  }

  /** Returns the estimated memory of all events in this append, in bytes. */
  int memory() {
    int bytes = 0;
    for (AppendRequest part = this; part != null; part = part.following) {
      bytes += OVERHEAD + part.size();
    }
    return bytes;
  }

  /** Returns the size of this request's on-disk record, in bytes. */
  int size() {
    return content.size();
  }

  /** Returns the record's position in the store that it is copied from, or -1 for a new event. */
  long position() {
    return original == null ? -1 : original.where.position();
  }

  /** Whether this is a new record, rather than a copy from another store. */
  boolean isNew() {
    return original == null;
  }

  /**
   * Whether this request frees space, and so may use the reserved disk space. Records copied from
   * another store never do, since they must stay in order.
   */
  boolean freesSpace() {
    if (groupWrite != null) {
      return groupWrite.mayUseReserve();
    }
    return isNew() && kind != EventRecord.Kind.EVENT && kind != EventRecord.Kind.SNAPSHOT;
  }

  /**
   * Whether this request's record was added to the write batch, i.e. it was accepted and is not a
   * duplicate.
   */
  boolean isWritten() {
    AppendResult place = where;
    return place != null && !place.isDuplicate();
  }

  /** Whether this record is indexed by its position, rather than as a tombstone entry. */
  boolean isListed() {
    return switch (kind) {
      case EVENT, ERASED, SNAPSHOT, NO_SNAPSHOT -> true;
      case DELETION, RESET, RETENTION, GROUP -> false;
    };
  }

  /**
   * Returns the key under which this record is indexed. Snapshots have a different key than events.
   */
  Digest indexed() {
    return kind.isOfSnapshots() ? key.ofSnapshots() : key;
  }

  void fail(Reason reason, Throwable cause) {
    error = new AppendException(reason, cause);
  }

  /** Notifies the waiting caller. */
  void complete() {
    if (error != null) {
      future.completeExceptionally(error);
    } else {
      future.complete(following == null ? where : parts().getLast().where);
    }
  }
}
