/**
 * The commands of time series, from {@link TimeSeriesModule} on. Handlers run under the locks of
 * their keys, and {@link SeriesLinks} takes those of the keys that rules lead to. Long queries run
 * without locks. {@link SeriesSearch} finds series on all nodes, through each one's {@link
 * LabelIndex}, whose parts are guarded by the locks of the shards.
 */
@NullMarked
package io.hydrion.module.timeseries.command;

import org.jspecify.annotations.NullMarked;
