package io.hydrion.event;

/**
 * An event as it was appended, or the deletion of a stream.
 *
 * @param position its place among all events of the store; positions increase, but deletions,
 *     snapshots and scavenging may leave gaps
 * @param stream the stream's name
 * @param version its replication offset, starting at 0; for a deletion, the version that the next
 *     event would get
 * @param id the id as appended; empty if there is none
 * @param type the type as appended
 * @param timeMillis when it was appended, in ms since the epoch
 * @param data the data as appended; the reader owns the array
 * @param metadata the metadata as appended
 * @param isDeletion whether this marks the deletion of the stream; visible to subscribers, and to
 *     readers of all events that include deleted ones. For subscribers of one stream, a deletion
 *     has the position -1 and the time 0.
 */
@SuppressWarnings("ArrayRecordComponent") // read and written far more often than compared
public record Event(
    long position,
    String stream,
    long version,
    String id,
    String type,
    long timeMillis,
    byte[] data,
    String metadata,
    boolean isDeletion) {
  /** The maximum data size of an event or a snapshot, in bytes. */
  public static final int DATA_MAX = 16 << 20;

  /** Where to continue after this event: a position among all events, else a version. */
  public long next(boolean isOfAll) {
    return isOfAll ? position + 1 : isDeletion ? version : version + 1;
  }
}
