package io.hydrion.module.event;

/**
 * The result of a scavenging run.
 *
 * @param events the number of records removed: events of deleted streams, and superseded snapshots
 * @param bytes the number of bytes reclaimed
 * @param segments the number of files rewritten
 */
public record ScavengeReport(long events, long bytes, int segments) {}
