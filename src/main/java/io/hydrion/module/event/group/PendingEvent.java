package io.hydrion.module.event.group;

/**
 * An event that a consumer group has delivered and that nobody has acknowledged, without its data.
 */
public record PendingEvent(
    long position, String stream, long version, long deliveries, Lease lease) {
  /**
   * The last delivery of an event. Times are in ms since the epoch.
   *
   * @param sinceMillis when it was delivered, or its consumer last extended its time
   * @param dueMillis when the event may be delivered again
   * @param isHeld whether the consumer may still acknowledge it
   */
  public record Lease(String consumer, long sinceMillis, long dueMillis, boolean isHeld) {}

  /** Returns this event as taken from its consumer, to be delivered again at a time. */
  PendingEvent released(long dueMillis) {
    return with(deliveries, new Lease(lease.consumer, lease.sinceMillis, dueMillis, false));
  }

  PendingEvent with(long newDeliveries, Lease newLease) {
    return new PendingEvent(position, stream, version, newDeliveries, newLease);
  }
}
