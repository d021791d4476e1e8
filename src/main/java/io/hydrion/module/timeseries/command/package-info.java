/**
 * The time series commands; the entry point is {@link TimeSeriesModule}. Handlers run under the
 * locks of their keys, and {@link SeriesLinks} also locks the keys that compaction rules refer to.
 * Long queries run without locks. {@link SeriesSearch} finds series on all nodes through each
 * node's {@link LabelIndex}, whose parts are guarded by the shard locks.
 */
@NullMarked
package io.hydrion.module.timeseries.command;

import org.jspecify.annotations.NullMarked;
