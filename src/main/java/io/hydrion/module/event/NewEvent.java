package io.hydrion.module.event;

/**
 * An event to be appended. Its contents must not be modified afterwards.
 *
 * @param id makes the append idempotent: a stream only ever accepts an id once; empty for an event
 *     that may be appended any number of times
 * @param type the application-defined event type; may be empty
 * @param data up to {@link Event#DATA_MAX} bytes, opaque to the store
 * @param metadata text about the event, such as JSON with a correlation id; may be empty
 */
public record NewEvent(String id, String type, byte[] data, String metadata) {
  /** How many events one append may have. */
  public static final int COUNT_MAX = 10_000;

  /** An event without metadata. */
  public NewEvent(String id, String type, byte[] data) {
    this(id, type, data, "");
  }
}
