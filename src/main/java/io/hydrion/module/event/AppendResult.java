package io.hydrion.module.event;

/**
 * The location of an appended record.
 *
 * @param position its place among all events
 * @param version its place in its stream; for a deletion, the version that the next event will get
 * @param isDuplicate whether the stream already had an event with this id; if so, nothing was
 *     appended, and the position and version are those of the earlier event
 */
public record AppendResult(long position, long version, boolean isDuplicate) {}
