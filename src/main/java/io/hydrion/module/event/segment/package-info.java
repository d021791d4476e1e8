/**
 * The files of events, and the records in them. The appender's thread writes; any thread may read.
 */
@NullMarked
package io.hydrion.module.event.segment;

import org.jspecify.annotations.NullMarked;
