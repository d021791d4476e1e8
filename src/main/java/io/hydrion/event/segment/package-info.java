/**
 * The files of events, and the records in them. The appender's thread writes; any thread may read.
 */
@NullMarked
package io.hydrion.event.segment;

import org.jspecify.annotations.NullMarked;
