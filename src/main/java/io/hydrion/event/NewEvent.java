package io.hydrion.event;

/**
 * An event to be appended. Its contents must not be modified afterwards.
 *
 * @param id makes the append idempotent: a stream only ever accepts an id once; empty for an event
 *     that may be appended any number of times
 * @param type the application-defined event type; may be empty
 * @param data up to {@link Event#DATA_MAX} bytes, opaque to the store
 */
@SuppressWarnings("ArrayRecordComponent") // read and written far more often than compared
public record NewEvent(String id, String type, byte[] data) {}
