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
  /** The number of entries that a group has read, in formats that do not contain it. */
  long UNSPECIFIED = -2;

  void string(RdbString value);

  /** The place for a long string, to be filled by the caller; null: it wants {@link #string}. */
  default @Nullable ByteBuffer longString(int length) {
    return null;
  }

  /** The media type of a string: in a file it precedes the string, in a payload it follows. */
  default void contentType(byte[] type) {}

  /** The items of an object value; the rest of them is skipped. */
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

  /** The index at which ARINSERT goes on in an array; follows all elements. */
  void arrayNext(long index);

  /**
   * An entry of a stream, in the order of IDs.
   *
   * @param words fields and values in turn
   * @param count the number of words
   */
  void streamEntry(long ms, long seq, ByteRanges words, int count);

  /** The metadata of a stream; follows all entries, and is also sent when there are none. */
  void stream(StreamState state);

  /**
   * A consumer group.
   *
   * @param entriesRead -1: unknown; {@link #UNSPECIFIED}: to be derived from the rest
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

  /** An idempotent ID of an entry, oldest first. */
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
