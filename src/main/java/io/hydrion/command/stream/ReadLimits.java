package io.hydrion.command.stream;

import static io.hydrion.protocol.RespWriter.bulkBytes;

import io.hydrion.execution.Request;
import io.hydrion.protocol.Errors;
import io.hydrion.protocol.RespWriter;
import io.hydrion.store.stream.StreamCursor;
import io.hydrion.util.Bytes;
import org.jspecify.annotations.Nullable;

/**
 * MAXCOUNT and MAXSIZE of XREAD and XREADGROUP: the maximum number of entries and bytes in the
 * reply, for all streams together. At least one entry is always returned.
 */
final class ReadLimits {
  private final boolean isResp3;
  private long entriesMax = Long.MAX_VALUE;
  private long bytesMax = Long.MAX_VALUE;
  private long entries;
  private long bytes;

  ReadLimits(RespWriter out) {
    isResp3 = out.isResp3();
  }

  /**
   * Parses the value of MAXCOUNT or MAXSIZE; {@code option} is the upper-case name. Returns an
   * error if the value is invalid.
   */
  @Nullable String parse(Request request, String option, int i) {
    if (!request.isLong(i)) {
      return Errors.NOT_INTEGER;
    }
    if (request.longAt(i) < 1) {
      return "ERR " + option + " must be a positive integer";
    }
    if (option.equals("MAXCOUNT")) {
      entriesMax = request.longAt(i);
    } else {
      bytesMax = request.longAt(i);
    }
    return null;
  }

  boolean isBelow(long count) {
    return entriesMax < count;
  }

  /** Whether the reply has reached MAXCOUNT or MAXSIZE. */
  boolean isReached() {
    return entries >= entriesMax || entries > 0 && bytes >= bytesMax;
  }

  /** Counts the reply bytes that precede a stream's entries, including its key. */
  void begin(int keyLength) {
    bytes += (isResp3 ? 0 : 4) + bulkBytes(keyLength);
  }

  /** Counts the reply bytes of the array header for a stream's entries. */
  void end(long count) {
    bytes += 3 + Bytes.decimalLength(count);
  }

  /**
   * Counts the entry at the cursor towards the reply's limits, or returns false if they have been
   * reached.
   *
   * @param isClaimed whether its idle time and delivery count are returned too
   */
  boolean add(StreamCursor at, boolean isClaimed) {
    if (isReached()) {
      return false;
    }
    entries++;
    if (bytesMax != Long.MAX_VALUE) {
      bytes += replyBytes(at) + (isClaimed ? 8 : 0);
    }
    return true;
  }

  /** Whether a reply with the given numbers of entries and bytes may take another entry. */
  boolean allowsMoreThan(long entryCount, long byteCount) {
    return entryCount < entriesMax && byteCount < bytesMax;
  }

  /** Returns the reply size in bytes of the stream entry at the cursor. */
  static long replyBytes(StreamCursor at) {
    int idLength = Bytes.unsignedLength(at.ms()) + 1 + Bytes.unsignedLength(at.seq());
    long sum = 4 + bulkBytes(idLength) + 3 + Bytes.decimalLength(2L * at.openFields());
    while (at.nextField()) {
      sum += bulkBytes(at.fieldLength()) + bulkBytes(at.valueLength());
    }
    return sum;
  }
}
