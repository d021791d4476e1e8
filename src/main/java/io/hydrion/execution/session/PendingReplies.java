package io.hydrion.execution.session;

import io.hydrion.protocol.Replies;
import io.hydrion.util.Bytes;
import java.io.ByteArrayOutputStream;
import java.util.Arrays;

/**
 * Marks the replies in a buffer that depend on writes that replicas have not acknowledged yet.
 * These replies are held until the acknowledgement arrives, and become errors on timeout. Belongs
 * to one thread at a time.
 */
public final class PendingReplies {
  /** The error that replaces a reply when replicas do not acknowledge the writes in time. */
  public static final String ERROR =
      "UNCONFIRMED Replicas have not confirmed the latest changes in time. The changes have been"
          + " made, but may be lost if this server fails.";

  private static final byte[] ERROR_REPLY = Bytes.of("-" + ERROR + "\r\n");

  /**
   * The start and end buffer offsets, in pairs, of the replies that wait for replica
   * acknowledgement.
   */
  private int[] ranges = new int[4];

  private int length;
  private long offset;
  private boolean hasChanges;
  private boolean isInSync;

  /**
   * Marks the next reply as waiting for replicas.
   *
   * @param from its start offset in the reply buffer; negative if its start is in an earlier buffer
   * @param upTo the replication offset that replicas must acknowledge
   * @param isChange whether its command wrote data
   * @param needsAll whether all in-sync replicas must acknowledge
   */
  public void add(int from, int to, long upTo, boolean isChange, boolean needsAll) {
    offset = Math.max(offset, upTo);
    hasChanges |= isChange;
    isInSync |= needsAll;
    if (length > 0 && ranges[length - 1] == from) {
      ranges[length - 1] = to;
      return;
    }
    if (length == ranges.length) {
      ranges = Arrays.copyOf(ranges, 2 * length);
    }
    ranges[length++] = from;
    ranges[length++] = to;
  }

  /** Adds the pending replies of another buffer, which is appended at offset {@code after}. */
  void add(PendingReplies next, int after) {
    for (int i = 0; i < next.length; i += 2) {
      add(
          after + next.ranges[i],
          after + next.ranges[i + 1],
          next.offset,
          next.hasChanges,
          next.isInSync);
    }
  }

  /** Makes these replies also wait for the acknowledgements that {@code others} wait for. */
  public void include(PendingReplies others) {
    offset = Math.max(offset, others.offset);
    hasChanges |= others.hasChanges;
    isInSync |= others.isInSync;
  }

  /** Makes these replies also wait for the given replication offset. */
  public void include(long upTo) {
    offset = Math.max(offset, upTo);
  }

  /** How much of the replication stream replicas must have, in bytes. */
  public long offset() {
    return offset;
  }

  /** Whether any of the commands has changed something. */
  public boolean hasChanges() {
    return hasChanges;
  }

  /** Whether all in-sync replicas must acknowledge before the replies are sent. */
  public boolean isInSync() {
    return isInSync;
  }

  /** Whether a reply began before this buffer, so that it can no longer become an error. */
  public boolean isTorn() {
    return length > 0 && ranges[0] < 0;
  }

  /** Returns the replies with an error in place of each whose wait has timed out. */
  public byte[] refuse(byte[] replies) {
    assert !isTorn();
    ByteArrayOutputStream out = new ByteArrayOutputStream();
    int at = 0;
    for (int i = 0; i < length; i += 2) {
      out.write(replies, at, ranges[i] - at);
      at = ranges[i];
      while (at < ranges[i + 1]) {
        int end = Replies.end(replies, at, ranges[i + 1]);
        assert end > 0 : "a reply is not whole";
        // Keep RESP3 push messages; only command replies are replaced by the error.
        if (replies[at] == '>') {
          out.write(replies, at, end - at);
        } else {
          out.writeBytes(ERROR_REPLY);
        }
        at = end;
      }
    }
    out.write(replies, at, replies.length - at);
    return out.toByteArray();
  }
}
