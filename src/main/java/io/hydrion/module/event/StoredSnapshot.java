package io.hydrion.module.event;

/**
 * State that an application derived from a stream's events, saved so that it need not replay them
 * all.
 *
 * @param version the version of the last event it covers
 * @param timeMillis when it was saved, in ms since the epoch
 * @param data application-defined data
 */
public record StoredSnapshot(String stream, long version, long timeMillis, byte[] data) {}
