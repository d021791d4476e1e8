package io.hydrion.module.event.group;

/**
 * The progress of a consumer group, in events.
 *
 * @param lag not delivered yet; an upper bound while they are still being counted
 * @param pending delivered or replayed, and not acknowledged yet
 * @param skipped deleted or expired before they could be delivered, or delivered again
 */
public record GroupStatus(
    GroupSettings settings, long lag, long pending, long parked, long acknowledged, long skipped) {}
