package io.hydrion.config.value;

/**
 * A condition for a background save.
 *
 * @param seconds the minimum time since the last snapshot
 * @param changes the minimum number of changes since then
 */
public record SavePoint(long seconds, int changes) {}
