package io.hydrion.persistence.rdb;

import io.hydrion.persistence.rdb.encoding.RdbFormatException;
import io.hydrion.persistence.rdb.encoding.RdbString;
import io.hydrion.store.object.ModuleInput;
import io.hydrion.util.ByteRanges;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/**
 * Receives a value that is being read, piece by piece. Strings are valid only during the call. Any
 * method may throw {@link RdbFormatException}, for example for a duplicate element.
 */
public interface ValueSink {
  /**
   * The placeholder for a consumer group's entries-read counter in RDB formats that do not store
   * it.
   */
  long UNSPECIFIED = -2;

  void string(RdbString value);

  /**
   * Returns a buffer for the caller to fill with a long string, or null to receive the string
   * through {@link #string}.
   */
  default @Nullable ByteBuffer longString(int length) {
    return null;
  }

  /**
   * Receives a string's media type. It precedes the string in an RDB file, and follows it in a DUMP
   * payload.
   */
  default void contentType(byte[] type) {}

  /** Receives a serialized module value. Any data left unread is skipped. */
  default void object(ModuleInput saved) {}

  void listElement(RdbString element);

  void setMember(RdbString member);

  void sortedSetMember(RdbString member, double score);

  /**
   * @param expireAt ms since the epoch, or {@link io.hydrion.store.Partition#NEVER}
   */
  void hashField(RdbString field, RdbString value, long expireAt);

  /** An element of an array, whose index is unsigned and not -1. */
  void arrayElement(long index, RdbString element);

  /**
   * Receives the index at which the next ARINSERT writes. Called after all elements of the array.
   */
  void arrayNext(long index);

  /**
   * Receives a stream entry, in ID order.
   *
   * @param words alternating fields and values
   * @param count the total number of fields and values
   */
  void streamEntry(long ms, long seq, ByteRanges words, int count);

  /** The metadata of a stream; follows all entries, and is also sent when there are none. */
  void stream(StreamState state);

  /**
   * Receives a consumer group.
   *
   * @param entriesRead -1 if unknown, or {@link #UNSPECIFIED} if it must be derived from the
   *     stream's other metadata
   */
  void streamGroup(RdbString name, long lastMs, long lastSeq, long entriesRead);

  /** A consumer of the last group; the times in ms since the epoch, -1: never. */
  void streamConsumer(RdbString name, long seenAt, long activeAt);

  /** A pending entry of the last consumer. */
  void streamPending(long ms, long seq, long deliveredAt, long deliveries);

  /** A pending entry without a consumer; follows all consumers of the group. */
  void streamReleased(long ms, long seq, long deliveries);

  /**
   * The settings of a stream's idempotent IDs; follows all groups.
   *
   * @param seconds for how long an ID is kept
   * @param sizeMax how many IDs are kept per producer
   */
  void idempotencySettings(int seconds, int sizeMax);

  /** Receives a producer's idempotency ID for a stream entry. IDs arrive oldest first. */
  void idempotentId(byte[] producer, RdbString mark, long ms, long seq);

  /** How many idempotent IDs there have ever been, and how many duplicates were detected. */
  void idempotencyCounts(long added, long duplicates);

  /**
   * The counters of a stream.
   *
   * @param length how many entries it has
   */
  record StreamState(
      long length,
      long lastMs,
      long lastSeq,
      long firstMs,
      long firstSeq,
      long maxDeletedMs,
      long maxDeletedSeq,
      long entriesAdded) {}
}
