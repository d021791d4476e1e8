package io.hydrion.module.event;

/**
 * An event as it was appended, or a notice in its place: a deletion, a truncation or a checkpoint.
 *
 * @param position its place among all events of the store; positions increase, but deletions,
 *     snapshots and scavenging may leave gaps
 * @param stream the stream's name
 * @param version its position in its event stream, starting at 0; for a deletion, the version that
 *     the next event would get
 * @param id the id as appended; empty if there is none
 * @param type the type as appended
 * @param timeMillis when it was appended, in ms since the epoch
 * @param data the data as appended; the reader owns the array
 * @param metadata the metadata as appended
 * @param isDeletion whether this marks the deletion of the stream; visible to subscribers, and to
 *     readers of all events that include deleted ones. For subscribers of one stream, a deletion
 *     has the position -1 and the time 0.
 * @param isTruncation whether this tells a reader that {@link Retention} has removed the stream's
 *     events before {@code version}. For readers of one stream, it has the position -1.
 * @param checkpoint if not empty, this is not an event, only a position from which to resume; only
 *     readers with a filter and subscribers of a cluster get these
 */
public record Event(
    long position,
    String stream,
    long version,
    String id,
    String type,
    long timeMillis,
    byte[] data,
    String metadata,
    boolean isDeletion,
    boolean isTruncation,
    String checkpoint) {
  /** The maximum data size of an event or a snapshot, in bytes. */
  public static final int DATA_MAX = 16 << 20;

  /**
   * The notice that a subscription has delivered all existing events. Only a server's clients that
   * ask for it get it.
   */
  public static final Event CAUGHT_UP = ofCheckpoint("");

  /** An event or a deletion. */
  public Event(
      long position,
      String stream,
      long version,
      String id,
      String type,
      long timeMillis,
      byte[] data,
      String metadata,
      boolean isDeletion) {
    this(position, stream, version, id, type, timeMillis, data, metadata, isDeletion, false, "");
  }

  /**
   * Creates a notice that an event stream was truncated and now begins at version {@code first}.
   */
  public static Event truncation(long position, String stream, long first) {
    return new Event(position, stream, first, "", "", 0, new byte[0], "", false, true, "");
  }

  /** Creates a checkpoint notice, which tells a reader where to resume. */
  public static Event ofCheckpoint(String checkpoint) {
    return new Event(-1, "", -1, "", "", 0, new byte[0], "", false, false, checkpoint);
  }

  /** Whether this is {@link #CAUGHT_UP}. */
  public boolean isCaughtUp() {
    return stream.isEmpty() && !isCheckpoint();
  }

  public boolean isCheckpoint() {
    return !checkpoint.isEmpty();
  }
}
