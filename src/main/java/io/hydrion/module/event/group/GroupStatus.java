package io.hydrion.module.event.group;

/**
 * The progress of a consumer group, in events.
 *
 * @param position where the group goes on: every event before it is acknowledged, parked or
 *     skipped. For a group over one event stream, this is a version.
 * @param lag waiting for a first delivery, or given back or replayed; an upper bound while they are
 *     still being counted
 * @param pending delivered, and not acknowledged yet
 * @param skipped deleted or expired before they could be delivered, or delivered again
 */
public record GroupStatus(
    GroupSettings settings,
    long position,
    long lag,
    long pending,
    long parked,
    long acknowledged,
    long skipped) {}
