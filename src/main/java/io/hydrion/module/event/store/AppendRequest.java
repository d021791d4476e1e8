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

  /** The version of a request that raises a stream's floor, and keeps its retention. */
  static final long KEEP_RETENTION = -1;

  final EventRecord.Kind kind;

  /** The digest of the stream's name. */
  final Digest stream;

  /** The digest of the stream's generation, once the appender has taken the request. */
  Digest key;

  final Content content;
  final byte[] streamName;
  final byte[] id;
  @Nullable Digest idDigest;

  /** The next event of the same append. The first one stands for all towards the caller. */
  @Nullable AppendRequest following;

  /** The expected version; for a snapshot, the last version it covers. */
  final long version;

  /** The location and time assigned by another store; null for a new event. */
  final @Nullable Original original;

  final CompletableFuture<AppendResult> future = new CompletableFuture<>();

  /** The location of this event, or of an earlier one with the same id. */
  @Nullable AppendResult where;

  /** Where its record begins in the batch. */
  int offset;

  @Nullable AppendException error;

  /** Whether another store forwarded it, in which case it is not forwarded again. */
  boolean isForwarded;

  /** Whether its stream moves here: it keeps the version of the original, but not the position. */
  boolean isMoved;

  /** Whether it moves here from a backup: it keeps its position too, unless that is taken. */
  boolean isRestored;

  /** Whether the store that it is copied from may have left out positions before it. */
  boolean mayFollowGap;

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

  /** Makes one append of events, and returns the first. */
  static AppendRequest link(List<AppendRequest> events) {
    for (int i = 1; i < events.size(); i++) {
      events.get(i - 1).following = events.get(i);
    }
    return events.getFirst();
  }

  /** The memory of the whole append. */
  int memory() {
    int bytes = 0;
    for (AppendRequest part = this; part != null; part = part.following) {
      bytes += OVERHEAD + part.size();
    }
    return bytes;
  }

  /** The size of its record. */
  int size() {
    return content.size();
  }

  /** The position that it has in another store; -1 for a new event. */
  long position() {
    return original == null ? -1 : original.where.position();
  }

  /** Whether it does not come from another store. */
  boolean isNew() {
    return original == null;
  }

  /** Whether it may use the reserve of the disk. Another store's records must stay in order. */
  boolean freesSpace() {
    return isNew() && kind != EventRecord.Kind.EVENT && kind != EventRecord.Kind.SNAPSHOT;
  }

  /** Whether its record is in the batch. */
  boolean isWritten() {
    AppendResult place = where;
    return place != null && !place.isDuplicate();
  }

  /** Whether the index gets its position, rather than a tombstone. */
  boolean isListed() {
    return switch (kind) {
      case EVENT, ERASED, SNAPSHOT, NO_SNAPSHOT -> true;
      case DELETION, RESET, RETENTION -> false;
    };
  }

  /** The index key of its events. */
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
