/**
 * Time series. A {@link TimeSeries} keeps its {@link Samples} in immutable {@link SampleChunk}s,
 * and feeds other series through {@link CompactionRule}s; it is guarded by the lock of its key's
 * shard. A {@link RangeQuery} reads a {@link SampleView} on any thread. {@link SeriesFormat}
 * implements Redis's RDB format, and {@link LabelPostings} finds series by their {@link Labels}.
 *
 * <p>Times are milliseconds since the epoch, and never negative. The result of an update depends
 * only on its arguments and the persisted state, so that replay is deterministic.
 */
@NullMarked
package io.hydrion.module.timeseries;

import org.jspecify.annotations.NullMarked;
